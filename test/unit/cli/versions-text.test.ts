import { describe, expect, test } from '@jest/globals';
import { versionsText } from '../../../src/cli/result/versions-text.ts';
import { gatheredStatus } from '../../../src/verbs/status.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { going, stoppedHalfway } from '../phases/going.ts';

const told = (context: Context): string => versionsText(gatheredStatus({ context, states: context.states, stamps: {} })).join('\n');
const at = (version: string): Context => ({ ...going(version, version), intent: { verb: 'apply' } });

describe('status tells of versions', () => {
  test('until when they are supported, and which comes next', () => {
    expect(told(at('1.36.3'))).toBe('Kubernetes 1.36 is supported until 2027-06-28.\n  next: slipway upgrade --to 1.36.8');
    expect(told({ ...at('1.34.4'), now: Date.UTC(2026, 11, 18) })).toContain('1.34 reached its end of life on 2026-10-27');
  });

  test('what is newer than goes with them', () => {
    const { probes, ...state } = at('1.36.3').states['cp-1']!;
    const running = probes[RUNNING_PROBE.name]!.replace(/etcd .*/, 'etcd 3.7.5');
    const states = { ...at('1.36.3').states, 'cp-1': { ...state, probes: { ...probes, [RUNNING_PROBE.name]: running } } };
    expect(told({ ...at('1.36.3'), states })).toContain('etcd 3.7.5 on cp-1 is newer than the 3.6.18 that goes with Kubernetes 1.36.3.\n');
  });

  test('what differs from an override, and nothing about what matches it', () => {
    const overriding = (etcd: string): string => {
      const context = at('1.36.3');
      return told({ ...context, cluster: { ...context.cluster, artifacts: { ...context.cluster.artifacts, versions: { etcd } } } });
    };
    expect(overriding('3.6.19')).toContain(
      'etcd 3.6.18 on cp-1 is older than the 3.6.19 in spec.artifacts.versions: slipway apply updates it.',
    );
    expect(overriding('3.6.18')).not.toContain('etcd');
  });

  test('that an upgrade has not written the cluster file yet', () => {
    expect(told({ ...at('1.37.2'), versions: at('1.36.3').versions })).toContain('slipway upgrade --to 1.37.2 finishes it');
  });

  test('of a stopped upgrade what runs where, and both ways out', () => {
    const text = told({ ...at('1.36.3'), states: stoppedHalfway('1.36.3', '1.37.2') });
    expect(text).toMatch(/^HOST +ETCD +KUBE-APISERVER .*\ncp-1 +3\.7\.5 +1\.37\.2 .* 1\.36\.3 .*\nw-1 +- +- .* 1\.36\.3/m);
    expect(text).toContain('slipway upgrade --to 1.37.2 completes the upgrade.\n  or roll back to 1.36.3: slipway upgrade --rollback');
  });
});
