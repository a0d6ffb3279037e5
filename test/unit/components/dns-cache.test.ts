import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { apply } from '../../../playbooks/apply.ts';
import { repair } from '../../../playbooks/repair.ts';
import { DNS_CACHE, DNS_CACHE_FILE } from '../../../src/components/dns-cache.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { contextOf } from '../phases/context.ts';
import { contentsOf } from './written.ts';

const kubelet = (files: Readonly<Record<string, string>>): unknown => {
  const { clusterDNS, staticPodPath } = parse(files['/var/lib/kubelet/config.yaml']!) as Record<string, unknown>;
  return [clusterDNS, staticPodPath, files['/etc/systemd/system/kubelet.service']!.includes(DNS_CACHE)];
};

test('pods ask the cache of their node first, and CoreDNS where it does not listen', () => {
  expect(kubelet(contentsOf('w-1'))).toEqual([['10.96.0.10'], undefined, false]);
  const files = contentsOf('w-1', { spec: '  addons: { coredns: { nodeLocalCache: true } }' });
  expect(kubelet(files)).toEqual([[DNS_CACHE, '10.96.0.10'], '/etc/slipway/pods', true]);
  const pod = parse(files[DNS_CACHE_FILE]!) as { metadata: { annotations: { Corefile: string } }; spec: object };
  expect(pod.metadata.annotations.Corefile).toMatch(/bind 169\.254\.20\.10\n[^]*forward \. 10\.96\.0\.10 \{/);
  expect(pod.spec).toMatchObject({ hostNetwork: true, containers: [{ image: expect.stringContaining('/coredns') }] });
  // Firewalls let pods in, and nobody else.
  expect(files['/etc/slipway/forwarding/ports']!.split('\n').filter((line) => line.endsWith(' 53'))).toEqual([
    '10.244.0.0/16 udp 53',
    '10.244.0.0/16 tcp 53',
  ]);
});

test('a cache that retires runs on and is let in, and new pods are not told of it', () => {
  const [wanted, retiring] = ['true', 'retiring'].map((value) =>
    contentsOf('w-1', { spec: `  addons: { coredns: { nodeLocalCache: ${value} } }` }),
  );
  expect(kubelet(retiring!)).toEqual([['10.96.0.10'], '/etc/slipway/pods', true]);
  for (const path of [DNS_CACHE_FILE, '/etc/slipway/forwarding/ports']) expect(retiring![path]).toBe(wanted![path]);
});

test('the directory of the cache is there before its file, whenever the kubelet has its turn', () => {
  const { steps } = makePlan(apply, contextOf('  addons: { coredns: { nodeLocalCache: true } }'), {});
  const file = steps.find(({ host, action }) => host === 'w-1' && action.kind === 'file' && action.path === DNS_CACHE_FILE)!;
  const before = steps.filter(({ id }) => file.needs.includes(id));
  expect(before.map(({ action, change }) => [action, change])).toEqual([
    [{ kind: 'directory', path: '/etc/slipway/pods', mode: '0700', owner: 'root:root' }, undefined],
  ]);
});

test('a cache that left the cluster file leaves the nodes without the pods beside it, and not by a repair', () => {
  const context = contextOf();
  const found = { [DNS_CACHE_FILE]: { sha256: '', mode: '0600', owner: 'root:root' } };
  const recorded = { 'w-1/kubelet/unit': 'a' };
  const states = { ...context.states, 'w-1': { ...emptyState, files: found, recorded } };
  const planned = (playbook: typeof apply): unknown[] =>
    makePlan(playbook, { ...context, states }, states)
      .steps.filter(({ summary }) => summary.includes('DNS cache'))
      .map(({ host, action }) => [host, action]);
  expect(planned(apply)).toEqual([
    ['w-1', { kind: 'script', script: 'rm -f /etc/slipway/pods/dns-cache.yaml\nrmdir /etc/slipway/pods 2>/dev/null || :' }],
  ]);
  expect(planned(repair)).toEqual([]);
});
