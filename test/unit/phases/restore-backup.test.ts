import { describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { apply } from '../../../playbooks/apply.ts';
import { restoreFromBackup } from '../../../playbooks/restore.ts';
import { podNetworkOf } from '../../../src/components/provider.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { discardKept, endRestore, refuseWithoutSpace } from '../../../src/phases/restore-backup.ts';
import { refuseOtherCluster } from '../../../src/verbs/restore.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';
import { contextOf, stuck } from './context.ts';
import { installed } from './installed.ts';

const snapshot = { sha256: 'abcdef0123456789'.repeat(4), size: 2 ** 30, run: 'r1', at: Date.UTC(2026, 11, 1) };
const members = contextOf('', (cluster) => ({
  ...cluster,
  hosts: cluster.hosts.map((host) => ({ ...host, roles: ['control-plane', 'etcd'] })),
}));

const planOf = (context: Context): string[] => {
  const { steps } = makePlan(restoreFromBackup(snapshot), context, context.states);
  expect(stuck(steps)).toEqual([]);
  return steps.map(({ id }) => id).filter((id) => /\/restore\/|etcd\/unit/.test(id));
};

/** The same cluster, after hosts have said this of their restores. */
function saying(lines: Readonly<Record<string, string>>): Context {
  const { context, states } = installed(members);
  const said = Object.entries(states).map(([name, state]): [string, HostState] => [
    name,
    { ...state, probes: { ...state.probes, [MEMBERS_PROBE.name]: `data\n${lines[name] ?? ''}` } },
  ]);
  return { ...context, states: Object.fromEntries(said) };
}

const names = members.cluster.hosts.map(({ name }) => name);
const onAll = (step: string): string[] => names.map((name) => `${name}/${step}`);

describe('a restore from a backup', () => {
  test('stops nothing before every member has its data, and starts the API when etcd answers', () => {
    const context = saying({});
    const { steps } = makePlan(restoreFromBackup(snapshot), context, context.states);
    const needs = (id: string): readonly string[] => steps.find((step) => step.id === id)!.needs;
    const [first] = names;
    expect(needs(`${first}/restore/stop-api`)).toEqual(onAll('restore/data'));
    expect(needs(`${first}/restore/etcd`)).toEqual([...onAll('restore/data'), ...onAll('restore/stop-api')]);
    expect(needs(`${first}/restore/serves`)).toEqual(onAll('etcd/unit'));
    expect(needs(`${first}/restore/room`)).toEqual(onAll('restore/serves'));
    expect(needs(`${first}/restore/api`)).toEqual([`${first}/restore/room`]);
    expect(needs(`${first}/restore/node`)).toEqual(onAll('restore/api'));
    expect(stuck(steps)).toEqual([]);
  });

  test('stops an API server that runs behind a mask, and leaves its start to apply', () => {
    const context = saying({});
    const state = context.states['w-1']!;
    const units = { ...state.units, 'kube-apiserver.service': { ...state.units['kube-apiserver.service']!, loaded: false, masked: true } };
    const steps = planOf({ ...context, states: { ...context.states, 'w-1': { ...state, units } } });
    expect(steps.filter((id) => id.endsWith('api'))).toEqual([...onAll('restore/stop-api'), 'cp-1/restore/api', 'w-2/restore/api']);
  });

  test('gives fresh hosts etcd, and leaves the rest to apply', () => {
    expect(planOf(members).filter((id) => id.startsWith(names[0]!))).toEqual(
      ['restore/data', 'restore/etcd', 'etcd/unit', 'restore/serves', 'restore/room'].map((step) => `${names[0]}/${step}`),
    );
  });

  test('leaves nodes alone while all API servers are yet to be made: apply starts them anew when they can reach one', () => {
    const { context } = installed(contextOf());
    const states = { ...context.states, 'cp-1': { ...emptyState, probes: { [MEMBERS_PROBE.name]: 'data' } } };
    const lost = { ...context, states };
    const restarts = (playbook: Parameters<typeof makePlan<Context>>[0]): string[] =>
      makePlan(playbook, lost, states).steps.flatMap(({ id, action }) =>
        action.kind === 'script' && action.script === podNetworkOf(contextOf()).registerScript ? [id] : [],
      );
    expect(restarts(restoreFromBackup(snapshot))).toEqual([]);
    expect(restarts(apply)).toEqual(['w-1/nodes/register', 'w-2/nodes/register']);
    const { needs } = makePlan(apply, lost, states).steps.find(({ id }) => id === 'w-1/nodes/register')!;
    expect(needs).toContain('cp-1/addons/api');
    expect(makePlan(apply, lost, states).steps.find(({ id }) => id === 'cp-1/addons/anew')?.needs).toEqual(restarts(apply));
  });

  test('takes former authorities from what extension API servers are told, also on fresh hosts', () => {
    const telling = (playbook: Parameters<typeof makePlan<Context>>[0], context: Context): string[] =>
      makePlan(playbook, context, context.states).steps.flatMap(({ id, action }) =>
        /republish-trusted-cas|"republish":true/.test(JSON.stringify(action)) ? [id] : [],
      );
    expect(telling(restoreFromBackup(snapshot), saying({}))).toEqual(['cp-1/restore/services']);
    expect(telling(apply, { ...members, intent: { verb: 'restore', driftOnly: false } })).toEqual(['cp-1/addons/told']);
    expect([...telling(apply, members), ...telling(apply, { ...saying({}), intent: { verb: 'restore', driftOnly: false } })]).toEqual([]);
  });

  describe('that was begun', () => {
    const begun = 'restored restore-abcdef0123456789-r0';
    const second = names[1]!;
    const all = (lines: string): Record<string, string> => Object.fromEntries(names.map((name) => [name, lines]));

    test('goes on where all members have its data', () => {
      const steps = planOf(saying(all(begun)));
      expect(steps.filter((id) => /restore\/(data|stop-api|etcd)$/.test(id))).toEqual([]);
      expect(steps).toEqual(expect.arrayContaining(onAll('restore/node')));
    });

    test.each([
      ['has joined since, or was not given them yet', ''],
      ['has lost them', `${begun}\ndeleted database`],
      ['has those of another restore', `${begun}0`],
      ['knows of its end', `${begun}\nrestored end`],
    ])('begins anew on all members where one %s', (_, lines) => {
      expect(planOf(saying({ ...all(begun), [second]: lines }))).toEqual(expect.arrayContaining(onAll('restore/data')));
    });

    test('on fresh hosts leaves their API servers, and the nodes, to apply again', () => {
      const { steps } = makePlan(restoreFromBackup(snapshot), members, members.states);
      expect(JSON.stringify(steps.find(({ id }) => id === `${second}/restore/etcd`))).toContain('-r1 fresh >');
      expect(planOf(saying(all(`${begun}\nrestored fresh`)))).toEqual([...onAll('restore/serves'), 'cp-1/restore/room']);
      const resumed = { ...saying(all(`${begun}\nrestored fresh`)), intent: { verb: 'restore', driftOnly: false } };
      const ids = makePlan(apply, resumed, resumed.states).steps.map(({ id }) => id);
      expect(ids).toEqual(expect.arrayContaining([...onAll('nodes/register'), 'cp-1/addons/anew']));
    });

    test('is ended by an apply that is not its own', () => {
      const ends = (context: Context): string[] => endRestore.plan(context).map(({ id }) => id);
      expect(ends(saying(all(begun)))).toEqual(onAll('restore/end'));
      expect([
        ends({ ...saying(all(begun)), intent: { verb: 'restore', driftOnly: false } }),
        ends(saying(all(`${begun}\nrestored end`))),
      ]).toEqual([[], []]);
    });

    test('is ended on the others by a member that joins', () => {
      const context = saying(all(begun));
      const joining = { ...context, states: { ...context.states, [second]: emptyState }, limit: [second] };
      expect(endRestore.plan(joining).map(({ host }) => host)).toEqual(names.filter((name) => name !== second));
    });
  });

  test('goes on from a revision that grows with the clock, whatever the snapshot has', async () => {
    const second = names[1]!;
    /** What the second member makes of a snapshot with this revision. */
    const made = async (minutes: number, has: number): Promise<{ revision: number }> => {
      const context = saying({});
      const { steps } = makePlan(restoreFromBackup({ ...snapshot, at: snapshot.at + minutes * 60_000 }), context, context.states);
      const { action } = steps.find(({ id }) => id === `${second}/restore/data`)!;
      const tools = `rm() { :; }; chown() { :; }; nice() { case $5 in status) echo '{"hash":1,"revision":${has},"totalKey":1}' ;; *) echo "$@" ;; esac; }`;
      const { stdout } = await execa('sh', { input: `${tools}\n${action.kind === 'script' ? action.script : ''}` });
      return { revision: has + Number(/--bump-revision (\d+)/.exec(stdout)![1]) };
    };
    const one = await made(0, 5000);
    const ofLaterBackup = await made(1, one.revision + 5000);
    const ofFirstAgain = await made(2, 5000);
    expect(ofLaterBackup.revision).toBeGreaterThan(one.revision + 100_000);
    expect(ofFirstAgain.revision).toBeGreaterThan(ofLaterBackup.revision + 100_000);
    // With a clock that is behind.
    expect((await made(-1, one.revision)).revision).toBe(one.revision + 1_000_000_000);
  });

  test('is refused without room, for another cluster, and for another minor version', () => {
    const [first] = names as [string];
    const facts = {
      ...members.facts,
      [first]: { ...members.facts[first]!, disks: [{ path: '/var/lib/etcd', free: 2 ** 30, total: 2 ** 40 }] },
    };
    const code = (work: () => void): string | undefined => {
      try {
        work();
        return undefined;
      } catch (error) {
        return (error as { code: string }).code;
      }
    };
    expect(code(() => refuseWithoutSpace({ ...members, facts }, snapshot))).toBe('RESTORE_NO_SPACE');
    // What a run that was stopped has taken of the room is not asked for again.
    const lines = `begun ${2 ** 30}\nbegun ${2 ** 29}`;
    expect(code(() => refuseWithoutSpace({ ...saying({ [first]: lines }), facts }, snapshot))).toBeUndefined();
    const restored = Object.fromEntries(names.map((name) => [name, `restored restore-${snapshot.sha256.slice(0, 16)}-r0`]));
    expect(code(() => refuseWithoutSpace({ ...saying(restored), facts }, snapshot))).toBeUndefined();
    const manifest = { cluster: 'production', kubernetes: '1.36.3' } as Parameters<typeof refuseOtherCluster>[1];
    const judge = (name: string, version: string): string | undefined =>
      code(() => refuseOtherCluster({ name, kubernetes: { ...members.cluster.kubernetes, version } }, manifest));
    expect([judge('other', '1.36.3'), judge('production', '1.37.2'), judge('production', '1.36.1')]).toEqual([
      'BACKUP_FOREIGN',
      'BACKUP_OTHER_VERSION',
      undefined,
    ]);
  });

  test('deletes what was put aside only when it is told to', () => {
    const [first] = names as [string];
    const [step, ...others] = discardKept.plan(saying({ [first]: 'kept before-restore-20261218T030000Z\nkept ../../etc' }));
    expect([step!.action, others]).toEqual([{ kind: 'script', script: 'rm -rf /var/lib/etcd/before-restore-20261218T030000Z' }, []]);
  });
});
