import { describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { reservedFor } from '../../../src/components/resources.ts';
import { contentsOf } from './written.ts';
import { kernelFeatures } from '../preflight/hosts.ts';

const GiB = 2 ** 30;

describe('what pods cannot have', () => {
  test.each<[number, number, boolean, { cpu: string; memory: string }]>([
    [1, 0.95, false, { cpu: '60m', memory: '256Mi' }],
    [2, 3.82, false, { cpu: '70m', memory: '1024Mi' }],
    [4, 15.6, false, { cpu: '80m', memory: '2663Mi' }],
    [64, 251, false, { cpu: '230m', memory: '12063Mi' }],
    // Control planes need more, and small ones half of what there is.
    [4, 15.6, true, { cpu: '730m', memory: '3687Mi' }],
    [1, 1.9, true, { cpu: '500m', memory: '1024Mi' }],
  ])('of %d processors and %d GiB, with a control plane: %s', (cpus, gib, controlPlane, kept) => {
    expect(reservedFor({ cpus, memory: { total: gib * GiB, available: 0 } }, { controlPlane })).toEqual(kept);
  });

  test('stays the same when a kernel keeps some more for itself', () => {
    const of = (mib: number) => reservedFor({ cpus: 2, memory: { total: mib * 2 ** 20, available: 0 } }, { controlPlane: false });
    expect(of(3911)).toEqual(of(3790));
  });
});

describe('a kubelet', () => {
  const config = (spec?: string) => parse(contentsOf('w-1', { spec })['/var/lib/kubelet/config.yaml']!) as Record<string, unknown>;

  test('takes no more pods than its node has addresses', () => {
    expect(config()).toMatchObject({ maxPods: 110 });
    expect(config('  network: { nodeCidrMaskSize: 26 }')).toMatchObject({ maxPods: 61 });
  });

  test('has as long for a shutdown as logind lets it', () => {
    const [, seconds] = /InhibitDelayMaxSec=(\d+)/.exec(contentsOf('w-1')['/etc/systemd/logind.conf.d/zz-slipway.conf']!)!;
    expect(config()).toMatchObject({ shutdownGracePeriod: `${seconds}s` });
  });
});

test('daemons ask to be killed last only where the host may say so: systemd would not start them otherwise', () => {
  const scores = (facts?: Parameters<typeof contentsOf>[1]) =>
    Object.entries(contentsOf('cp-1', facts)).flatMap(([path, text]) => (/^OOMScoreAdjust=/m.test(text) ? [path.split('/').at(-1)] : []));
  expect(scores().sort()).toEqual([
    'api-endpoint.service',
    'containerd.service',
    'etcd.service',
    'kube-apiserver.service',
    'kubelet.service',
  ]);
  expect(scores({ facts: kernelFeatures({ oomScoreAdjNegative: false }) })).toEqual([]);
});
