import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { remove } from '../../../playbooks/remove.ts';
import { join } from '../../../playbooks/join.ts';
import { API_ENDPOINT_UNIT } from '../../../src/components/api-endpoint.ts';
import { HAS_SERVED } from '../../../src/components/etcd.ts';
import { FORWARDING_UNIT, APPLY_FIREWALL_RULES, NODE_NETWORKS } from '../../../src/components/forwarding.ts';
import { makePlan, wantedDigest } from '../../../src/engine/plan.ts';
import { emptyState, type UnitState } from '../../../src/engine/state.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { healthyMembers, knownMembers, MEMBERS_PROBE, peerUrl } from '../../../src/view/members.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { refuseLastControlPlane, refuseUnsafe } from '../../../src/checks/guards/leaving.ts';
import {
  protectRemainingHosts,
  refuseAddingWhileMembersDown,
  refuseLosingQuorum,
  refuseSecondLearner,
} from '../../../src/checks/guards/quorum.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import type { LocalAction } from '../../../src/engine/step.ts';
import { editMembers, membersProbe } from '../../helpers/member-lines.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf, statesAfter, stuck } from './context.ts';
import { telling } from './going.ts';

/** All three hosts of the fixture are control planes; `members` are those that etcd has. */
function controlPlanes(
  members: readonly string[],
  { data = members, limit }: { data?: readonly string[]; limit?: readonly string[] } = {},
): Context {
  const context = contextOf('', (cluster) => ({
    ...cluster,
    hosts: cluster.hosts.map((host) => ({ ...host, roles: ['control-plane', 'etcd'] })),
  }));
  const { hosts } = context.cluster;
  const list = members.map((name, i) => {
    const { privateAddress } = hosts.find((host) => host.name === name)!;
    return `member, ${i}abc, started, ${name}, https://${privateAddress}:2380, https://${privateAddress}:2379, false`;
  });
  const states = Object.fromEntries(
    hosts.map(({ name }) => [
      name,
      {
        ...emptyState,
        probes: {
          [MEMBERS_PROBE.name]: membersProbe([...(data.includes(name) ? ['data'] : []), ...(name === members[0] ? list : [])].join('\n')),
          [NODES_PROBE.name]: name === members[0] ? nodesProbe(hosts.map((host) => `version ${host.name} v1.36.3`).join('\n')) : '',
        },
      },
    ]),
  );
  return { ...context, states, ...(limit ? { limit } : {}) };
}

/** The same where the load balancers run, with another list, and firewalls let in others. */
function running(context: Context): Context {
  const unit = { loaded: true, enabled: true, active: 'active', needsReload: false, restarts: 0, digest: 'old' };
  const withUnit = Object.entries(context.states).map(([name, state]) => [
    name,
    {
      ...state,
      recorded: { 'prepare-host/state': 'old' },
      units: { [API_ENDPOINT_UNIT]: unit, [FORWARDING_UNIT]: unit },
      files: { ...state.files, [APPLY_FIREWALL_RULES]: { sha256: 'old', mode: '0700', owner: 'root:root' } },
    },
  ]);
  return { ...context, observer: 'cp-1', states: Object.fromEntries(withUnit) as Context['states'] };
}

const etcdSteps = (context: Context) =>
  makePlan(apply, context, context.states).steps.filter(({ id }) =>
    /\/etcd\/(forget|add-|promote-|unit|file\/etc\/etcd\/bootstrap)/.test(id),
  );

describe('members of etcd', () => {
  test('of a new cluster start together', () => {
    const steps = etcdSteps(controlPlanes([]));
    expect(steps.filter(({ id }) => /add-|promote-/.test(id))).toEqual([]);
    for (const { action } of steps.filter(({ action: { kind } }) => kind === 'file'))
      expect(action).toMatchObject({ content: { text: expect.stringMatching(/cp-1=.*w-1=.*w-2=[^]*STATE=new/) } });
  });

  test('that come later are learners first, one after the other, and are told who is there already', () => {
    const steps = etcdSteps(controlPlanes(['cp-1']));
    const needs = Object.fromEntries(steps.map(({ id, needs: all }) => [id, all.filter((need) => need.includes('/etcd/'))]));
    expect(needs).toMatchObject({
      'cp-1/etcd/add-w-1': [],
      'w-1/etcd/unit': expect.arrayContaining(['cp-1/etcd/add-w-1']),
      'cp-1/etcd/promote-w-1': ['w-1/etcd/unit'],
      'cp-1/etcd/add-w-2': ['cp-1/etcd/promote-w-1'],
      'cp-1/etcd/promote-w-2': ['w-2/etcd/unit'],
    });
    const told = (host: string): string => {
      const { action } = steps.find(({ id }) => id === `${host}/etcd/file/etc/etcd/bootstrap.env`)!;
      return action.kind === 'file' && 'text' in action.content ? action.content.text : '';
    };
    expect(told('w-1')).toMatch(/CLUSTER=cp-1=[^,]*,w-1=[^,]*\n[^]*STATE=existing/);
    expect(told('w-2')).toMatch(/CLUSTER=cp-1=[^,]*,w-1=[^,]*,w-2=[^,]*\n/);
  });

  test('that come later get time for the data of any member, since the control plane may have none', () => {
    const context = controlPlanes(['cp-1', 'w-1']);
    const large = { ...emptyState, probes: { [MEMBERS_PROBE.name]: `data\nsize ${4 * 2 ** 30}` } };
    const seconds = (of: Context): number => {
      const { action } = etcdSteps(of).find(({ id }) => id === 'cp-1/etcd/promote-w-2')!;
      return ((action as LocalAction).parameters as { timeout: number }).timeout;
    };
    expect(seconds({ ...context, states: { ...context.states, 'w-1': large } }) - seconds(context)).toBe(400);
  });

  test('that lost their data leave before they are added again', () => {
    const steps = etcdSteps(controlPlanes(['cp-1', 'w-1', 'w-2'], { data: ['cp-1', 'w-1'] }));
    const [add] = steps.filter(({ id }) => id === 'cp-1/etcd/add-w-2');
    expect(add!.action).toMatchObject({ task: 'add-etcd-learner', parameters: { name: 'w-2', replaces: '2abc' } });
  });

  test('whose data are gone where they had served are left alone, as long as etcd counts on them', () => {
    const gone = (members: readonly string[]): Context => {
      const context = controlPlanes(members, { data: ['cp-1', 'w-1'] });
      const state = context.states['w-2']!;
      return { ...context, states: { ...context.states, 'w-2': { ...state, probes: { ...state.probes, [MEMBERS_PROBE.name]: 'gone' } } } };
    };
    const refused: object = expect.objectContaining({ code: 'ETCD_DATA_GONE', category: 'refused', where: { host: 'w-2' } });
    expect(() => etcdSteps(gone(['cp-1', 'w-1', 'w-2']))).toThrow(refused);
    // Removed, it may begin anew.
    const [forget] = etcdSteps(gone(['cp-1', 'w-1'])).filter(({ id }) => id === 'w-2/etcd/forget');
    expect(forget!.action).toMatchObject({ script: expect.stringContaining('/etc/etcd/has-served') });
  });

  describe('whose files were deleted', () => {
    const damaged = (members: readonly string[], files: Readonly<Record<string, string>>, data = ['cp-1', 'w-1', 'w-2']): Context => {
      const context = controlPlanes(members, { data });
      const states = Object.entries(files).map(([name, file]) => {
        const { probes, ...state } = context.states[name]!;
        return [name, { ...state, probes: { ...probes, [MEMBERS_PROBE.name]: `${probes[MEMBERS_PROBE.name]}\ndeleted ${file}` } }] as const;
      });
      return { ...context, states: { ...context.states, ...Object.fromEntries(states) } };
    };

    test.each<[Record<string, string>, RegExp]>([
      [{ 'w-2': 'log' }, /slipway remove w-2/],
      [{ 'cp-1': 'database', 'w-2': 'log' }, /slipway backup .* --from-member w-1$/],
      [{ 'cp-1': 'database', 'w-1': 'database', 'w-2': 'database' }, /slipway backup .* an earlier backup$/],
    ])('are not touched, and the way out depends on who is whole: %j', (files, hint) => {
      const refused: object = expect.objectContaining({ code: 'ETCD_FILES_DELETED', hint: expect.stringMatching(hint) });
      expect(() => etcdSteps(damaged(['cp-1', 'w-1', 'w-2'], files))).toThrow(refused);
    });

    test('cannot count on a member without data', () => {
      const refused: object = expect.objectContaining({ hint: expect.stringMatching(/slipway backup .* --from-member w-2$/) });
      expect(() => etcdSteps(damaged(['cp-1', 'w-1', 'w-2'], { 'cp-1': 'log' }, ['cp-1', 'w-2']))).toThrow(refused);
    });

    test('begin anew once they were removed', () => {
      expect(etcdSteps(damaged(['cp-1', 'w-1'], { 'w-2': 'log' })).map(({ id }) => id)).toContain('w-2/etcd/forget');
    });
  });

  test('that a restore gave up, and that answer as an etcd of their own, are taken for the cluster no more than the one that was left', () => {
    const [old, restored] = [controlPlanes(['cp-1', 'w-1', 'w-2']), controlPlanes(['w-1'])];
    const split = { ...old, states: { ...old.states, 'w-1': restored.states['w-1']! } };
    const refused: object = expect.objectContaining({
      code: 'ETCD_SPLIT',
      category: 'refused',
      message: 'there are two etcd clusters: one responds on w-1, and another on cp-1',
    });
    expect(() => etcdSteps(split)).toThrow(refused);
    expect(() => etcdSteps({ ...old, states: { ...old.states, 'w-1': old.states['cp-1']! } })).not.toThrow();
  });

  test('that were removed and have come back lose their old data before they are added again', () => {
    const steps = etcdSteps(controlPlanes(['cp-1', 'w-1'], { data: ['cp-1', 'w-1', 'w-2'] }));
    const [forget, add] = ['w-2/etcd/forget', 'cp-1/etcd/add-w-2'].map((id) => steps.find((step) => step.id === id)!);
    expect(forget!.action).toMatchObject({ script: expect.stringContaining('rm -rf /var/lib/etcd/member') });
    expect(add!.needs).toContain(forget!.id);
    const environment = steps.find(({ id }) => id === 'w-2/etcd/file/etc/etcd/bootstrap.env')!;
    expect(environment.action).toMatchObject({ content: { text: expect.stringContaining('STATE=existing') } });
    expect(steps.find(({ id }) => id === 'w-2/etcd/unit')!.needs).toContain(add!.id);
  });

  test('are added to no etcd that does not answer', () => {
    const context = controlPlanes([], { data: ['cp-1'] });
    expect(() => etcdSteps(context)).toThrow('w-1, w-2 cannot be added to etcd, which does not answer');
    // The first installation was interrupted: its members were told of each other, and wait.
    const founding = makePlan(apply, controlPlanes([]), {}).steps.filter(({ host }) => host === 'cp-1');
    const states = statesAfter(founding, {});
    const begun = { ...states['cp-1']!, probes: { [MEMBERS_PROBE.name]: 'data' } };
    expect(() => etcdSteps({ ...context, states: { ...states, 'cp-1': begun } })).not.toThrow();
    // It has had a quorum: the others were installed anew.
    const served = { ...begun, files: { ...begun.files, [HAS_SERVED]: { sha256: '', mode: '0644', owner: 'root:root' } } };
    expect(() => etcdSteps({ ...context, states: { 'cp-1': served } })).toThrow(
      expect.objectContaining({ hint: expect.stringContaining('restore --from-member cp-1') }),
    );
  });

  test('that have never started are told of each other anew when the cluster file was corrected', () => {
    const context = controlPlanes([]);
    const left = { ...emptyState, files: { '/etc/etcd/bootstrap.env': { sha256: 'old', mode: '0600', owner: 'root:root' } } };
    const steps = etcdSteps({ ...context, states: { ...context.states, 'cp-1': left } });
    const recorded = (all: readonly Step[]): string => wantedDigest(all.find(({ id }) => id === 'cp-1/etcd/file/etc/etcd/bootstrap.env')!);
    // As it is wanted of a member that has started: only then does repair bring it back.
    expect(recorded(steps)).toBe(recorded(etcdSteps(controlPlanes(['cp-1', 'w-1', 'w-2']))));
  });

  test('that were added and have never started, and so have no name, are taken out with their host', () => {
    const context = running(controlPlanes(['cp-1', 'w-1'], { data: ['cp-1'], limit: ['w-1'] }));
    const { probes } = context.states['cp-1']!;
    const told = editMembers(probes[MEMBERS_PROBE.name]!, (lines) => lines.replace(/started, w-1, (\S+) .*/, 'unstarted, , $1 , true'));
    const states = { ...context.states, 'cp-1': { ...context.states['cp-1']!, probes: { ...probes, [MEMBERS_PROBE.name]: told } } };
    const { steps } = makePlan(remove({ dead: false, force: false, timeout: 300 }), { ...context, states }, states);
    expect(steps.map(({ summary }) => summary)).toContain('take w-1 out of etcd');
  });

  test.each([
    ['an id', '0abc;id', 'cp-1', 'https://10.0.0.11:2380'],
    ['a name', '0abc', '$(id)', 'https://10.0.0.11:2380'],
    ['an address', '0abc', 'cp-1', 'https://10.0.0.11:2380`id`'],
  ])('are not taken for such with %s that is none', (_, id, name, url) => {
    const context = controlPlanes(['cp-1']);
    const probes = { [MEMBERS_PROBE.name]: membersProbe(`data\nmember, ${id}, started, ${name}, ${url}, https://10.0.0.11:2379, false`) };
    const refused: object = expect.objectContaining({ code: 'MEMBERS_REFUSED', category: 'refused', where: { host: 'cp-1' } });
    expect(() => knownMembers({ ...context, states: { ...context.states, 'cp-1': { ...emptyState, probes } } })).toThrow(refused);
  });
});

const all = ['cp-1', 'w-1', 'w-2'];

/** A cluster whose control plane says this of the health of its members: '' of one that has nothing wrong, and nothing of one that is not named. */
function answering({ cluster }: Context, errors: Readonly<Record<string, string>>): OpenCluster {
  const told = cluster.hosts.filter(({ name }) => name in errors);
  const stdout = JSON.stringify(
    told.map((host) => ({ endpoint: peerUrl(host), health: errors[host.name] === '', error: errors[host.name] })),
  );
  return { emit: () => {}, runner: async () => ({ run: async () => ({ stdout }) }) } as unknown as OpenCluster;
}

const SILENT = 'context deadline exceeded';

describe('members of an etcd that has no room', () => {
  const FULL = 'Active Alarm(s): NOSPACE ';

  test('have a quorum that a reset must not take', async () => {
    const context = controlPlanes(all, { limit: ['w-1', 'w-2'] });
    const open = answering(context, { 'cp-1': FULL, 'w-1': FULL, 'w-2': FULL });
    await expect(protectRemainingHosts(context, open)).rejects.toMatchObject({ code: 'RESET_UNSAFE' });
  });

  test('can take a dead one out', async () => {
    const context = controlPlanes(all, { limit: ['w-2'] });
    const open = answering(context, { 'cp-1': FULL, 'w-1': FULL, 'w-2': SILENT });
    await expect(refuseLosingQuorum({ dead: true })(context, open)).resolves.toBeUndefined();
  });

  test('are not healthy', () => {
    const context = controlPlanes(all);
    const text = JSON.stringify([{ endpoint: peerUrl(context.cluster.hosts[0]!), health: false, error: FULL }]);
    expect([...healthyMembers(knownMembers(context)!, text)]).toEqual([]);
  });
});

describe('a learner that a join has left', () => {
  const left = (limit: readonly string[]): Context =>
    telling(controlPlanes(['cp-1', 'w-2'], { data: ['cp-1'], limit }), ['cp-1', MEMBERS_PROBE], (told) =>
      told.replace(/started, w-2, (\S+) .*/, 'unstarted, , $1 , true'),
    );
  const check = (context: Context) => (): void => refuseSecondLearner(etcdSteps(context), context);

  test('is named before another member is begun with', () => {
    expect(join.planChecks).toContain(refuseSecondLearner);
    expect(check(left(['w-1']))).toThrow(/^w-1 cannot be added to etcd, which still has a learner at https:.*:2380$/);
  });

  test('is in the way of nobody who adds no member', () => {
    expect(check(left(['cp-1']))).not.toThrow();
  });

  test('goes first among those that join', () => {
    const context = left(all);
    expect(check(context)).not.toThrow();
    expect(etcdSteps(context).find(({ id }) => id === 'cp-1/etcd/add-w-1')!.needs).toContain('cp-1/etcd/promote-w-2');
  });
});

describe('a join while a member of etcd is down', () => {
  const check = (context: Context, errors: Readonly<Record<string, string>>): Promise<void> =>
    refuseAddingWhileMembersDown(etcdSteps(context), context, answering(context, errors));
  /** etcd has a member beside those of the file. */
  const withGone = (context: Context): Context =>
    telling(context, ['cp-1', MEMBERS_PROBE], (told) => `${told}\nmember, 9abc, started, cp-9, https://10.9.9.9:2380, , false`);
  const two = { 'cp-1': '', 'w-1': '' };
  const joining = controlPlanes(['cp-1', 'w-1'], { limit: ['w-2'] });

  test('is refused beforehand where etcd would refuse it', async () => {
    expect(join.planChecks).toContain(refuseAddingWhileMembersDown);
    await expect(check(joining, two)).resolves.toBeUndefined();
    await expect(check(withGone(joining), two)).rejects.toMatchObject({
      code: 'QUORUM_AT_RISK',
      message: 'w-2 cannot be added to etcd while cp-9 does not respond',
      hint: expect.stringMatching(/3 of its 3 respond.*slipway remove cp-9 --dead/),
    });
  });

  test('goes on where it replaces that member', async () => {
    await expect(check(controlPlanes(all, { data: ['cp-1', 'w-1'], limit: ['w-2'] }), two)).resolves.toBeUndefined();
  });

  test('goes on where the same run starts that member', async () => {
    const stopped = { 'cp-1': '', 'w-1': SILENT };
    await expect(check(joining, stopped)).rejects.toMatchObject({ code: 'QUORUM_AT_RISK' });
    await expect(check(controlPlanes(['cp-1', 'w-1']), stopped)).resolves.toBeUndefined();
  });

  test('goes on with a learner that etcd has taken already', async () => {
    const context = telling(controlPlanes(all, { limit: ['w-2'] }), ['cp-1', MEMBERS_PROBE], (told) => told.replace(/false$/, 'true'));
    await expect(check(withGone(context), two)).resolves.toBeUndefined();
  });

  test('is left to etcd where nothing was told of the health of its members', async () => {
    await expect(check(withGone(joining), {})).resolves.toBeUndefined();
  });
});

describe('a single member of etcd', () => {
  const moved = (at: string | undefined): Context => {
    const context = controlPlanes(['cp-1']);
    const alone = {
      ...context.cluster,
      hosts: context.cluster.hosts.map((host, i) => (i === 0 ? host : { ...host, roles: ['worker' as const] })),
    };
    const { probes } = context.states['cp-1']!;
    const told = at === undefined ? 'data' : probes[MEMBERS_PROBE.name]!.replace(/https:[^,]*:2380/, `https://${at}:2380`);
    return {
      ...context,
      cluster: alone,
      states: { ...context.states, 'cp-1': { ...emptyState, probes: { ...probes, [MEMBERS_PROBE.name]: told } } },
    };
  };
  const told = (context: Context) => makePlan(apply, context, context.states).steps.filter(({ id }) => id === 'cp-1/etcd/address');

  test('whose host has another address is told so, and keeps its data', () => {
    const context = moved('10.9.9.9');
    expect(told(context)).toMatchObject([{ summary: 'update the address of cp-1 in etcd', needs: ['cp-1/etcd/unit'] }]);
    expect(etcdSteps(context).filter(({ id }) => /forget|add-/.test(id))).toEqual([]);
  });

  test('that does not answer is one of those when it was started for another address', () => {
    const context = moved(undefined);
    const startedFor = (at: string): Context => {
      const state = context.states['cp-1']!;
      const probes = { ...state.probes, [RUNNING_PROBE.name]: `flag etcd initial-advertise-peer-urls=https://${at}:2380` };
      return { ...context, states: { ...context.states, 'cp-1': { ...state, probes } } };
    };
    expect(told(startedFor('10.9.9.9'))).toHaveLength(1);
    expect(told(startedFor(context.cluster.hosts[0]!.privateAddress!))).toEqual([]);
  });

  test('at its place has nothing to be told', () => {
    expect(told(controlPlanes(['cp-1'], { limit: ['cp-1'] }))).toEqual([]);
  });
});

describe('a removal', () => {
  const refusal = (context: Context, healthy: readonly string[], dead = false): string => {
    try {
      refuseUnsafe(context, { dead, healthy: new Set(healthy) });
      return '';
    } catch (error) {
      return (error as Error).message;
    }
  };

  test.each([
    ['a healthy one of three', all, 'w-2', all, false, ''],
    ['a dead one of three', all, 'w-2', ['cp-1', 'w-1'], true, ''],
    [
      'a healthy one of three, with another down',
      all,
      'w-1',
      ['cp-1', 'w-1'],
      false,
      'without w-1 etcd would have 1 healthy member of 2, and needs 2',
    ],
    ['a dead one of three, with another down', all, 'w-2', ['cp-1'], true, 'etcd has no quorum: 1 of its 3 members respond, and 2 must'],
    ['a dead one that answers', all, 'w-2', all, true, 'w-2 is not dead: its etcd member responds'],
    ['a healthy one of two', ['cp-1', 'w-1'], 'w-1', ['cp-1', 'w-1'], false, ''],
    ['a dead one of two', ['cp-1', 'w-1'], 'w-1', ['cp-1'], true, 'etcd has no quorum: 1 of its 2 members respond, and 2 must'],
    ['one that is no member any more', ['cp-1', 'w-1'], 'w-2', ['cp-1', 'w-1'], true, ''],
  ])('of %s', (_, members, leaving, healthy, dead, expected) => {
    expect(refusal(controlPlanes(members, { limit: [leaving] }), healthy, dead)).toBe(expected);
  });

  test('of two members at once names the order', () => {
    expect(refusal(controlPlanes(all, { limit: ['w-1', 'w-2'] }), all)).toBe('w-1, w-2 are etcd members, and only one may leave at a time');
  });

  test('of the only host on which etcd answers is refused: nobody would take its member out', () => {
    expect(refusal(controlPlanes(['w-2', 'cp-1', 'w-1'], { limit: ['w-2'] }), all)).toMatch(
      /^etcd does not respond on any remaining control plane/,
    );
  });

  test('of all control planes is refused', () => {
    const { cluster } = controlPlanes(all);
    expect(() => refuseLastControlPlane(cluster, all)).toThrow('it would leave no control plane');
    expect(() => refuseLastControlPlane(cluster, ['w-1', 'w-2'])).not.toThrow();
  });

  test('counts the members that answer', () => {
    const context = controlPlanes(all);
    const [first, second] = context.cluster.hosts.map(({ privateAddress }) => `https://${privateAddress}:2379`);
    const text = JSON.stringify([
      { endpoint: first, health: true },
      { endpoint: second, health: false, error: 'context deadline exceeded' },
    ]);
    const known = knownMembers(context)!;
    expect([...healthyMembers(known, text)]).toEqual(['cp-1']);
    expect([...healthyMembers(known, '')]).toEqual([]);
    const refused: object = expect.objectContaining({ code: 'ANSWER_INVALID', where: { host: 'cp-1' } });
    for (const nonsense of ['<html>', '{}', '[{"endpoint":"cp-1","health":true}]'])
      expect(() => healthyMembers(known, nonsense)).toThrow(refused);
  });

  test('of a dead host plans nothing there, and lists the API servers anew everywhere else', () => {
    const context = running(controlPlanes(all, { limit: ['w-2'] }));
    const { 'w-2': _, ...facts } = context.facts;
    const { steps } = makePlan(remove({ dead: true, force: false, timeout: 300 }), { ...context, facts }, context.states);
    expect([...new Set(steps.map(({ host }) => host))].sort()).toEqual(['cp-1', 'w-1']);
    expect(steps.map(({ id }) => id)).toEqual(
      expect.arrayContaining([
        'cp-1/remove/drain-w-2',
        'cp-1/remove/leave-etcd-w-2',
        'cp-1/remove/node-w-2',
        'w-1/api-endpoint/file/etc/slipway/api-endpoint/haproxy.cfg',
      ]),
    );
  });

  test('writes nothing to a host of the file that is not installed', () => {
    const all = running(controlPlanes(['cp-1', 'w-2'], { limit: ['w-2'] }));
    const context = { ...all, states: { ...all.states, 'w-1': emptyState } };
    const { steps } = makePlan(remove({ dead: true, force: false, timeout: 300 }), context, context.states);
    expect([...new Set(steps.map(({ host }) => host))]).toEqual(['cp-1']);
  });

  test('of a live host stops its API server when nobody is sent there any more', () => {
    const context = running(controlPlanes(all, { limit: ['w-2'] }));
    const { steps } = makePlan(remove({ dead: false, force: false, timeout: 300 }), context, context.states);
    const needsOf = (id: string) => steps.find((step) => step.id === id)!.needs;
    expect([...needsOf('w-2/remove/control-plane')].sort()).toEqual([
      'cp-1/api-endpoint/reload',
      'cp-1/remove/drain-w-2',
      'w-1/api-endpoint/reload',
    ]);
    // Leadership goes to the member of the observer.
    const { action } = steps.find(({ id }) => id === 'cp-1/remove/leave-etcd-w-2')!;
    expect(action).toMatchObject({ task: 'remove-etcd-member', parameters: { id: '2abc', handOver: { to: 'abc' } } });
    expect(needsOf('w-1/api-endpoint/reload')).toEqual([
      'w-1/api-endpoint/file/etc/slipway/api-endpoint/haproxy.cfg',
      'cp-1/remove/drain-w-2',
    ]);
  });
});

describe('the firewalls of the others', () => {
  const ports = (host: string): string => `${host}/forwarding/file/etc/slipway/forwarding/ports`;
  const plan = (playbook: Parameters<typeof makePlan<Context>>[0], context: Context) => makePlan(playbook, context, context.states).steps;

  test('let a new member in before etcd counts on it', () => {
    const steps = plan(join, running(controlPlanes(['cp-1', 'w-1'], { limit: ['w-2'] })));
    const needsOf = (id: string) => steps.find((step) => step.id === id)!.needs;
    expect(needsOf('cp-1/etcd/add-w-2')).toEqual(expect.arrayContaining(['cp-1/forwarding/admission', 'w-1/forwarding/admission']));
    expect(needsOf('w-1/forwarding/admission')).toEqual([ports('w-1'), `w-1/forwarding/file${NODE_NETWORKS}`]);
  });

  test('are left to the rest of the work where our rules are lost', () => {
    const context = running(controlPlanes(all));
    const ids = (some: Context): string[] => plan(apply, some).flatMap(({ id }) => (id.startsWith('w-1/forwarding/') ? [id] : []));
    const { [APPLY_FIREWALL_RULES]: _, ...files } = context.states['w-1']!.files;
    const lost = { ...context, states: { ...context.states, 'w-1': { ...context.states['w-1']!, files } } };
    expect(ids(context)).toContain('w-1/forwarding/admission');
    expect(ids(lost)).not.toContain('w-1/forwarding/admission');
    expect(ids(lost)).toContain(ports('w-1'));
  });

  test('forget a member that has left, and not before', () => {
    const steps = plan(remove({ dead: false, force: false, timeout: 300 }), running(controlPlanes(all, { limit: ['w-2'] })));
    expect(steps.find(({ id }) => id === ports('w-1'))!.needs).toContain('cp-1/remove/leave-etcd-w-2');
    expect(steps.some(({ id }) => id === ports('w-2'))).toBe(false);
  });
});

describe('a load balancer that runs', () => {
  test.each([
    ['applied', apply, ['cp-1', 'w-1'], {}],
    ['joined', join, ['cp-1', 'w-1'], { limit: ['w-2'] }],
    ['removed', remove({ dead: false, force: false, timeout: 300 }), all, { limit: ['w-2'] }],
  ])('is waited for by nothing that it waits for, when a control plane is %s', (_, playbook, members, options) => {
    const context = running(controlPlanes(members, options));
    expect(stuck(makePlan(playbook, context, context.states).steps)).toEqual([]);
  });

  test('reads its list again when the API server that is new in it serves, and is not restarted', () => {
    const others = running(controlPlanes(['cp-1', 'w-1'], { limit: ['w-2'] }));
    const context = { ...others, states: { ...others.states, 'w-2': emptyState } };
    const steps = makePlan(join, context, context.states).steps.filter(({ id }) => id.startsWith('w-1/api-endpoint/'));
    expect(steps.map(({ id }) => id)).toEqual(['w-1/api-endpoint/file/etc/slipway/api-endpoint/haproxy.cfg', 'w-1/api-endpoint/reload']);
    expect(steps[1]!.needs).toEqual([steps[0]!.id, 'w-2/ready/units']);
  });
});

describe('a load balancer that does not run yet', () => {
  const stepsWhere = (unit: Partial<UnitState>): readonly Step[] => {
    const others = running(controlPlanes(['cp-1', 'w-1'], { limit: ['w-2'] }));
    const { units, ...rest } = others.states['w-1']!;
    const changed = { ...rest, units: { ...units, [API_ENDPOINT_UNIT]: { ...units[API_ENDPOINT_UNIT]!, ...unit } } };
    const context = { ...others, states: { ...others.states, 'w-1': changed, 'w-2': emptyState } };
    return makePlan(join, context, context.states).steps;
  };

  test.each(['activating', 'inactive'])('may have read its list before that is written, where it is %s and on its way', (active) => {
    const steps = stepsWhere({ active, starting: true });
    expect(steps.find(({ id }) => id === 'w-1/api-endpoint/reload')!.action).toMatchObject({
      script: expect.stringMatching(/^systemctl start api-endpoint.service \|\| exit 0\n/),
    });
    expect(stuck(steps)).toEqual([]);
  });

  test('is not started for a list, where somebody has stopped it', () => {
    expect(stepsWhere({ active: 'inactive', starting: false }).map(({ id }) => id)).not.toContain('w-1/api-endpoint/reload');
  });
});
