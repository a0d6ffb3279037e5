import { describe, expect, test } from '@jest/globals';
import type { Host } from '../../../src/config/cluster.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { stepId, type Desired, type Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { rollNodes, type RollOptions } from '../../../src/phases/rollout/roll-nodes.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf, stuck } from './context.ts';

const SERVERS = ['cp-1', 'cp-2', 'cp-3'];
const WORKERS = ['w-1', 'w-2', 'w-3', 'w-4'];

/** A running cluster outside any upgrade. `stopped`: hosts whose etcd is down; `facts`: more lines about its nodes. */
function cluster({ stopped = [] as string[], facts = '' } = {}): Context {
  const few = contextOf('  rollout: { maxUnavailable: 2 }');
  const [server, worker] = few.cluster.hosts as [Host, Host];
  const hosts = [...WORKERS.map((name) => ({ ...worker, name })), ...SERVERS.map((name) => ({ ...server, name }))];
  const nodes = nodesProbe([...hosts.map(({ name }) => `ready ${name} True`), facts].join('\n'));
  const states = SERVERS.map((name) => {
    const etcd = { loaded: true, enabled: true, active: stopped.includes(name) ? 'failed' : 'active', needsReload: false, restarts: 0 };
    return [name, { ...emptyState, units: { 'etcd.service': etcd }, probes: { nodes } }];
  });
  return { ...few, cluster: { ...few.cluster, hosts }, states: Object.fromEntries(states) };
}

const step = ({ name }: Host, slug: string): Desired => ({
  id: stepId(name, 'patch', slug),
  host: name,
  summary: slug,
  action: { kind: 'script', script: slug },
});

const patching = (context: Context, options: Partial<RollOptions> = {}) =>
  rollNodes(context, {
    hosts: context.cluster.hosts,
    stopsServers: true,
    drain: { reason: 'maintain', force: false, timeout: 60 },
    work: (host) => [step(host, 'packages'), step(host, 'reboot')],
    gate: (host) => step(host, 'healthy'),
    ...options,
  });

function planOf(context: Context, options?: Partial<RollOptions>): readonly Step[] {
  const phase = { id: 'patch', title: '', summary: '', plan: () => patching(context, options).steps() };
  return makePlan({ phases: [phase] }, context, context.states).steps;
}

const batchesOf = (...of: Parameters<typeof patching>): string[] =>
  patching(...of).batches.map((batch) => batch.map(({ name }) => name).join(' '));

describe('a rolling update', () => {
  test('drains a host, does any work on it, checks it and uncordons it before the next batch begins', () => {
    const steps = planOf(cluster());
    const needs = Object.fromEntries(steps.map((one) => [one.id, one.needs]));
    const previous = ['w-1/patch/healthy', 'cp-1/drain-nodes/uncordon-w-1'];
    expect(needs).toMatchObject({
      'cp-1/drain-nodes/drain-w-2': previous,
      'cp-1/drain-nodes/drain-w-3': previous,
      'w-2/patch/packages': [...previous, 'cp-1/drain-nodes/drain-w-2'],
      'w-2/patch/healthy': expect.arrayContaining(['w-2/patch/reboot']),
      'cp-1/drain-nodes/uncordon-w-2': ['w-2/patch/healthy'],
      'cp-1/drain-nodes/drain-w-4': expect.arrayContaining(['cp-1/drain-nodes/uncordon-w-2', 'cp-1/drain-nodes/uncordon-w-3']),
    });
    expect(steps[0]!.action).toMatchObject({ task: 'drain-node', parameters: { node: 'cp-1', reason: 'maintain' } });
    expect(stuck(steps)).toEqual([]);
  });

  test('without a drain still waits for the gates of the previous batch', () => {
    const steps = planOf(cluster(), { drain: undefined });
    expect(steps.filter(({ action }) => action.kind === 'local')).toEqual([]);
    expect(steps.find(({ id }) => id === 'w-4/patch/packages')!.needs).toEqual(['w-2/patch/healthy', 'w-3/patch/healthy']);
  });

  test('takes servers one at a time if it stops them, then one worker, then maxUnavailable', () => {
    expect(batchesOf(cluster())).toEqual(['cp-1', 'cp-2', 'cp-3', 'w-1', 'w-2 w-3', 'w-4']);
    expect(batchesOf(cluster(), { stopsServers: false })).toEqual(['w-1', 'w-2 w-3', 'w-4 cp-1', 'cp-2 cp-3']);
  });

  test('counts other nodes that are not ready as unavailable', () => {
    const context = cluster({ facts: 'ready w-4 Unknown' });
    expect(batchesOf(context, { hosts: context.cluster.hosts.slice(0, 3) })).toEqual(['w-1', 'w-2', 'w-3']);
  });

  test('begins with an etcd member that is down, and is refused if that one is skipped', () => {
    const context = cluster({ stopped: ['cp-3'] });
    expect(batchesOf(context).slice(0, 3)).toEqual(['cp-3', 'cp-1', 'cp-2']);
    const hosts = context.cluster.hosts.filter(({ name }) => name !== 'cp-3');
    expect(() => patching(context, { hosts })).toThrow(expect.objectContaining({ code: 'QUORUM_AT_RISK', where: { host: 'cp-1' } }));
  });

  test('uncordons a node that an interrupted run has finished', () => {
    const context = cluster({ facts: 'cordoned w-1 yes\nupgraded w-1 yes\ncordoned w-2 yes' });
    expect(planOf(context, { hosts: [] }).map(({ summary }) => summary)).toEqual(['uncordon w-1']);
  });
});
