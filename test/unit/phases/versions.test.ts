import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { upgrade } from '../../../playbooks/upgrade.ts';
import type { Host } from '../../../src/config/cluster.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { withInstalledVersions, wantedVersions } from '../../../src/phases/context/versions.ts';
import { driftOf } from '../../../src/verbs/drift.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { contextOf } from './context.ts';
import { going, stoppedHalfway } from './going.ts';
import { installed } from './installed.ts';

/** An upgrade was stopped when the control plane had had its turn; the cluster file says what it said before. */
function halfway(change: (states: Record<string, HostState>) => Record<string, HostState> = (states) => states): Context {
  const { context } = installed(contextOf('  kubernetes: { version: 1.36.3 }'));
  return { ...context, lock: going('1.36.3', '1.37.2').lock, states: change(stoppedHalfway('1.36.3', '1.37.2')) };
}

const drift = (context: Context): string[] => driftOf({ context, states: context.states, stamps: {} }).drift.map(({ step }) => step);

test('repair and join keep an unlisted patch that runs, and the overrides of the cluster file', () => {
  const context = going('1.37.4', '1.37.3', '  artifacts: { versions: { runc: 1.5.5 } }');
  expect(withInstalledVersions(context).hostVersions).toMatchObject({ 'w-1': { kubelet: '1.37.4', runc: '1.5.5' } });
});

test('an upgrade to an unlisted patch installs its binaries', () => {
  const context = going('1.37.3', '1.37.4');
  const targets = makePlan(upgrade, context, context.states).steps.flatMap(({ action }) => (action.kind === 'link' ? [action.target] : []));
  expect(targets).toEqual(expect.arrayContaining(['../kube-apiserver/1.37.4/kube-apiserver', '../kubelet/1.37.4/kubelet']));
});

describe('a stopped upgrade', () => {
  test('is no drift: every daemon is right as it runs', () => {
    expect(drift(halfway())).toEqual([]);
  });

  test('leaves hosts that can be mended, each at its own version', () => {
    const broken = halfway((states) => {
      const { links, units, ...rest } = states['cp-1']!;
      const { '/opt/slipway/bin/kube-apiserver': _, ...others } = links;
      const { '/opt/slipway/bin/kubelet': __, ...left } = others;
      return { ...states, 'cp-1': { ...rest, units, links: left } };
    });
    expect(drift(broken)).toEqual(expect.arrayContaining(['cp-1/kube-apiserver/link/kube-apiserver', 'cp-1/kubelet/link/kubelet']));
    const kept = withInstalledVersions(broken);
    const targets = makePlan(apply, kept, kept.states).steps.flatMap(({ action }) => (action.kind === 'link' ? [action.target] : []));
    expect(targets).toEqual(expect.arrayContaining(['../kube-apiserver/1.37.2/kube-apiserver', '../kubelet/1.36.3/kubelet']));
  });

  test('gives a host that joins what the oldest API server has', () => {
    const { hostVersions } = withInstalledVersions(halfway((states) => ({ ...states, 'w-2': emptyState })));
    expect(Object.entries(hostVersions!).map(([name, { kubelet }]) => `${name} ${kubelet}`)).toEqual([
      'cp-1 1.36.3',
      'w-1 1.36.3',
      'w-2 1.37.2',
    ]);
  });
});

test('a worker that joins through one control plane gets no newer version than the API servers that nobody asked', () => {
  const context = halfway((states) => ({ ...states, 'w-2': emptyState }));
  const hosts = context.cluster.hosts.map((host): Host => (host.name === 'w-1' ? { ...host, roles: ['control-plane'] } : host));
  const { 'w-1': _, ...states } = context.states;
  expect(withInstalledVersions({ ...context, cluster: { ...context.cluster, hosts }, states }).hostVersions!['w-2']!.kubelet).toBe(
    '1.36.3',
  );
});

test('etcd is never taken back behind its data', () => {
  const context = contextOf('  kubernetes: { version: 1.36.3 }');
  const has = (etcd: string): Context['states'] => ({ 'cp-1': { ...emptyState, probes: { [RUNNING_PROBE.name]: `runs etcd ${etcd}` } } });
  expect(wantedVersions({ ...context, states: has('3.7.4') })['cp-1']!.etcd).toBe('3.7.4');
  expect(wantedVersions({ ...context, states: has('3.6.0') })['cp-1']!.etcd).toBe(context.versions.etcd);
});

test.each(['w-2', 'cp-1'])('%s gets the etcd of the members when it becomes one, whatever a control plane has for its etcdctl', (name) => {
  const context = contextOf('  kubernetes: { version: 1.36.3 }', (cluster) => ({
    ...cluster,
    hosts: cluster.hosts.map((host): Host => {
      const isMember = host.name === 'w-1' || host.name === name;
      return { ...host, roles: [host.name === 'cp-1' ? 'control-plane' : 'worker', ...(isMember ? (['etcd'] as const) : [])] };
    }),
  }));
  const states = {
    'cp-1': { ...emptyState, probes: { [RUNNING_PROBE.name]: 'runs etcd 3.6.18' } },
    'w-1': { ...emptyState, probes: { [RUNNING_PROBE.name]: 'runs etcd 3.7.4', [MEMBERS_PROBE.name]: 'data' } },
  };
  for (const versions of [wantedVersions({ ...context, states }), withInstalledVersions({ ...context, states }).hostVersions!]) {
    expect(versions[name]!.etcd).toBe('3.7.4');
    if (name !== 'cp-1') expect(versions['cp-1']!.etcd).toBe('3.6.18');
  }
});
