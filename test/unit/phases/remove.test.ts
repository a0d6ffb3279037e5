import { describe, expect, test } from '@jest/globals';
import { join } from '../../../playbooks/join.ts';
import { remove } from '../../../playbooks/remove.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Host } from '../../../src/config/cluster.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { drainNode } from '../../../src/phases/tasks/drain.ts';
import { deleteNode, readmitNodes } from '../../../src/phases/tasks/remove-node.ts';
import { refuseUnknown, warnOfLastBackup } from '../../../src/checks/guards/leaving.ts';
import { MEMBERS_PROBE, refuseSplitEtcd } from '../../../src/view/members.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { INSTALLED_PROBE } from '../../../src/phases/reset/scripts.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf, stuck } from './context.ts';
import { telling } from './going.ts';

const removal = { dead: false, force: false, timeout: 300 };

/** cp-1, w-1 and w-2 as a cluster that runs; `nodes` are those that the API still has. */
function running(limit: readonly string[], roles: Host['roles'] = ['worker'], nodes = ['cp-1', 'w-1', 'w-2']): Context {
  const context = contextOf('', (cluster) => ({
    ...cluster,
    hosts: cluster.hosts.map((host) => (host.name === 'cp-1' ? host : { ...host, roles })),
  }));
  const { hosts } = context.cluster;
  const members = hosts
    .filter((host) => host.roles.includes('etcd'))
    .map(({ name, privateAddress }, i) => `member, ${i}abc, started, ${name}, https://${privateAddress}:2380, x, false`);
  const unit = { loaded: true, enabled: true, active: 'active', needsReload: false, restarts: 0, digest: 'old' };
  const states = hosts.map(({ name }) => [
    name,
    {
      ...emptyState,
      units: { 'kubelet.service': unit, 'api-endpoint.service': unit },
      probes: {
        [INSTALLED_PROBE.name]: 'path /opt/slipway\npath /var/lib/slipway/owned\npackage haproxy',
        [MEMBERS_PROBE.name]: name === 'cp-1' ? membersProbe(members.join('\n')) : '',
        [NODES_PROBE.name]:
          name === 'cp-1' ? nodesProbe(nodes.map((node) => `ready ${node} True\nversion ${node} v1.36.3`).join('\n')) : '',
      },
    },
  ]);
  return { ...context, observer: 'cp-1', limit, states: Object.fromEntries(states) as Context['states'] };
}

const planOf = (context: Context): readonly Step[] => makePlan(remove(removal), context, context.states).steps;

/** Everything that a step waits for, directly or not. */
function neededBy(steps: readonly Step[], id: string): Set<string> {
  const found = new Set<string>();
  const follow = (one: string): void => {
    for (const need of steps.find((step) => step.id === one)!.needs) if (!found.has(need)) follow((found.add(need), need));
  };
  follow(id);
  return found;
}

describe('a dead host of which the cluster file says little', () => {
  function dead(fields: Partial<Host>, roles?: Host['roles']): Context {
    const context = running([fields.name ?? 'w-2'], roles);
    const hosts = context.cluster.hosts.map((host) => (host.name === 'w-2' ? { ...host, ...fields } : host));
    const others = <T>(all: Readonly<Record<string, T>>) => Object.fromEntries(Object.entries(all).filter(([name]) => name !== 'w-2'));
    return { ...context, cluster: { ...context.cluster, hosts }, facts: others(context.facts), states: others(context.states) };
  }
  const byDns = { address: 'w-2.example', privateAddress: undefined } as unknown as Partial<Host>;

  test('is refused where no node has its address for a name', () => {
    expect(() => refuseUnknown(dead({ name: '10.0.0.22', named: false }))).toThrow('has no name of 10.0.0.22');
    expect(() => refuseUnknown(dead({ named: false }))).not.toThrow();
  });

  test('needs a private address only where others have it in their files', () => {
    expect(() => refuseUnknown(dead(byDns, ['control-plane', 'etcd']))).toThrow('has no privateAddress of w-2');
    const context = dead(byDns);
    expect(() => refuseUnknown(context)).not.toThrow();
    expect(makePlan(remove({ ...removal, dead: true }), context, context.states).steps).not.toEqual([]);
  });

  test('is not taken for a second etcd', () => {
    expect(() => refuseSplitEtcd(dead(byDns, ['control-plane', 'etcd']))).not.toThrow();
  });
});

describe('a removal', () => {
  test.each<[string, Host['roles']]>([
    ['a worker', ['worker']],
    ['a control plane', ['control-plane', 'etcd']],
  ])('of %s does nothing anywhere before it is drained', (_, roles) => {
    const steps = planOf(running(['w-2'], roles));
    expect(steps.filter(({ host }) => host === 'w-2').length).toBeGreaterThanOrEqual(7);
    const early = steps.filter(({ id }) => id !== 'cp-1/remove/drain-w-2' && !neededBy(steps, id).has('cp-1/remove/drain-w-2'));
    expect(early.map(({ id }) => id)).toEqual([]);
    expect(stuck(steps)).toEqual([]);
  });

  test('of several hosts waits on each for its own drain alone', () => {
    const steps = planOf(running(['w-1', 'w-2']));
    const drained = (host: string): string[] =>
      steps
        .filter((step) => (step.concerns ?? step.host) === host)
        .map(({ id }) => [...neededBy(steps, id), id].filter((need) => need.includes('/drain-')).join());
    expect(new Set(drained('w-1'))).toEqual(new Set(['cp-1/remove/drain-w-1']));
    expect(new Set(drained('w-2'))).toEqual(new Set(['cp-1/remove/drain-w-2']));
  });

  // Whatever starts the host again would else find a bridge with the subnet of a node that is gone.
  test('deletes the node when its pod network is gone, and forgets the host when the cluster has', () => {
    const steps = planOf(running(['w-2']));
    expect(neededBy(steps, 'cp-1/remove/node-w-2')).toContain('w-2/reset/network');
    expect([...neededBy(steps, 'w-2/reset/record')]).toEqual(
      expect.arrayContaining(['cp-1/remove/drain-w-2', 'w-2/reset/units', 'w-2/reset/network', 'cp-1/remove/node-w-2']),
    );
  });

  test('goes on where the node is deleted already, and where nothing is on the host any more', () => {
    const context = running(['w-2'], ['worker'], ['cp-1', 'w-1']);
    expect(planOf(context).map(({ id }) => id.replace('w-2/reset/', ''))).toEqual(
      ['units', 'containers', 'network', 'packages', 'files', 'system', 'record'], //
    );
    expect(planOf({ ...context, states: { ...context.states, 'w-2': emptyState } })).toEqual([]);
  });

  test('waits for no word of a kubelet that was stopped', () => {
    const context = running(['w-2']);
    const stopped = { ...context, states: { ...context.states, 'w-2': emptyState } };
    expect([context, stopped].map((each) => planOf(each)[0]!.action)).toEqual(
      [true, false].map((kubelet) => drainNode.action({ node: 'w-2', force: false, timeout: 300, kubelet })),
    );
  });
});

describe('a host that was removed as dead', () => {
  const removed = '!removed';

  test.each([
    ['has its node', ['cp-1', 'w-1', 'w-2']],
    ['is older than its node', ['cp-1', 'w-1']],
  ])('is refused anew after the restore of a backup that %s', (_, nodes) => {
    const context = running(['w-2'], ['worker'], nodes);
    const { steps } = makePlan(remove({ ...removal, dead: true }), context, context.states);
    expect(steps.find(({ id }) => id === 'cp-1/remove/node-w-2')!.action).toEqual(deleteNode.action({ node: 'w-2', dead: true }));
  });

  test('is a node again once it joins', () => {
    const context = running(['w-2'], ['worker'], ['cp-1', 'w-1']);
    const told = context.states['cp-1']!.probes[NODES_PROBE.name]!;
    const withRecord = (record: string): Context => ({
      ...context,
      states: {
        ...context.states,
        'cp-1': { ...context.states['cp-1']!, probes: { [NODES_PROBE.name]: nodesProbe(`${told}\nours w-2 "${record}"`) } },
      },
    });
    const stepsOf = (of: Context): readonly Step[] => makePlan(join, of, of.states).steps;
    const readmit = stepsOf(withRecord(removed)).find(({ id }) => id === 'cp-1/removed-hosts/readmit')!;
    expect(readmit.action).toEqual(readmitNodes.action({ nodes: ['w-2'] }));
    expect(stepsOf(withRecord(removed)).find(({ id }) => id === 'w-2/nodes/register')!.needs).toContain(readmit.id);
    expect(stepsOf(withRecord('node-role.kubernetes.io/worker')).map(({ phase }) => phase)).not.toContain('removed-hosts');
  });
});

test('a node that is not ready is not waited for to say that its pods have ended, though its kubelet runs', () => {
  const waits = (ready: string): boolean => {
    const context = telling(running(['w-1']), ['cp-1', NODES_PROBE], (told) => told.replace('w-1 True', `w-1 ${ready}`));
    return JSON.stringify(planOf(context)).includes('"kubelet":true');
  };
  expect([waits('True'), waits('Unknown')]).toEqual([true, false]);
});

describe('a removal of which member and node are gone already', () => {
  function scripts(dead: boolean, store: 'etcd' | 'kubernetes'): string {
    const begun = running(['w-2'], ['control-plane', 'etcd'], ['cp-1', 'w-1']);
    const noMember = telling(begun, ['cp-1', MEMBERS_PROBE], (told) => told.replace(/\n.* w-2, .*/, ''));
    const { cluster, ...rest } = telling(noMember, ['cp-1', NODES_PROBE], (told) => (dead ? `${told}\nours w-2 "!removed"` : told));
    const network = { ...cluster.network, flannel: { ...cluster.network.flannel, store } };
    const { steps } = makePlan(remove({ ...removal, dead }), { ...rest, cluster: { ...cluster, network } }, rest.states);
    expect(stuck(steps)).toEqual([]);
    return steps.map(({ action }) => (action.kind === 'script' ? action.script : JSON.stringify(action))).join('\n');
  }

  test.each([true, false])("deletes its user and its lease in flannel's store (dead: %s)", (dead) => {
    expect(scripts(dead, 'etcd')).toMatch(/user delete w-2\n[^]*PublicIP/);
    expect(scripts(dead, 'etcd')).not.toContain('remove-etcd-member');
    expect(scripts(dead, 'kubernetes')).not.toContain('user delete');
  });

  test('deletes the pods of a dead host', () => {
    expect(scripts(true, 'kubernetes')).toContain(JSON.stringify(deleteNode.action({ node: 'w-2', dead: true })));
  });
});

test('a host that has the only copy of the last backup is warned of', () => {
  const warned = (leaving: string, to: string, read?: Pick<Context, 'facts'>): unknown[] => {
    const events: unknown[] = [];
    const { backup } = contextOf(
      `  backup: { to: [${to}], recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj] }`,
    ).cluster;
    const context = telling(
      running([leaving], ['control-plane', 'etcd']),
      ['w-2', { name: 'backup' }],
      () => 'success 9 9 /var/backups/slipway/a',
    );
    warnOfLastBackup(
      { ...context, ...read, cluster: { ...context.cluster, backup: backup! } },
      { emit: (event) => void events.push(event) },
    );
    return events;
  };
  expect(warned('w-2', '/var/backups/slipway')).toMatchObject([{ code: 'warning', host: 'w-2' }]);
  expect(warned('w-1', '/var/backups/slipway', { facts: {} })).toMatchObject([{ code: 'warning', host: 'w-1' }]);
  expect([warned('w-1', '/var/backups/slipway'), warned('w-2', '/var/backups/slipway, /mnt/backups')]).toEqual([[], []]);
});
