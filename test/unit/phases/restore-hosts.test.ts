import { describe, expect, test } from '@jest/globals';
import { afterRestore, restoreFromBackup } from '../../../playbooks/restore.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { needsFullApply, refuseRemovedHosts, removedHostNames } from '../../../src/phases/restore-hosts.ts';
import { chooseSnapshot } from '../../../src/verbs/host-snapshots.ts';
import { outdatesSnapshots } from '../../../src/verbs/upgrade.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf, stuck } from './context.ts';
import { installed } from './installed.ts';

const running = installed(contextOf()).context;
const withHost = (context: Context, name: string, state: HostState): Context => ({
  ...context,
  states: { ...context.states, [name]: state },
});
const withProbes = (context: Context, probes: Record<string, string>): Context =>
  withHost(context, 'cp-1', { ...context.states['cp-1']!, probes: { ...context.states['cp-1']!.probes, ...probes } });
const withNodes = (names: readonly string[], more = ''): Context =>
  withProbes(running, { nodes: nodesProbe(`${names.map((name) => `ready ${name} True`).join('\n')}\n${more}`) });
const apiDown = withProbes(running, { nodes: '' });

describe('the second half of a restore', () => {
  const edited = { ...installed(contextOf('  components: { kubelet: { args: { v: "4" } } }')).context, states: running.states };
  const idsOf = (context: Context, needsApply: boolean, removed: string[] = []): string[] => {
    const { steps } = makePlan(
      afterRestore({ needsApply, removed }),
      { ...context, intent: { verb: 'restore', driftOnly: false } },
      context.states,
    );
    expect(stuck(steps)).toEqual([]);
    return steps.map(({ id }) => id);
  };

  test('leaves pending edits of the cluster file to apply', () => {
    expect(needsFullApply(edited)).toBe(false);
    expect(idsOf(edited, false)).toEqual([]);
    expect(idsOf(edited, true)).toContain('w-1/kubelet/unit');
  });

  test.each<[string, Context]>([
    ['a host is new', withHost(running, 'w-1', emptyState)],
    ['the keys are from before a rotation', withProbes(running, { rotations: '3' })],
    ['a restore was interrupted', withProbes(running, { members: 'data\nsize 1\nrestored restore-1' })],
    [
      'a host has another address',
      {
        ...running,
        cluster: {
          ...running.cluster,
          hosts: running.cluster.hosts.map((host) => (host.name === 'w-1' ? { ...host, privateAddress: '10.0.0.99' } : host)),
        },
      },
    ],
  ])('is a full apply when %s', (_, context) => {
    expect(needsFullApply(context)).toBe(true);
  });

  test.each([true, false])('removes a node again that the restored data have (full apply: %s)', (needsApply) => {
    expect(idsOf(withNodes(['cp-1', 'w-1', 'w-2', 'w-3']), needsApply, ['w-3'])).toContain('cp-1/removed-hosts/keep');
    expect(idsOf(withNodes(['cp-1', 'w-1', 'w-2'], 'ours w-3 "!removed"'), needsApply, ['w-3'])).not.toContain('cp-1/removed-hosts/keep');
  });

  test('admits a host that joined again after the restored data had it as removed', () => {
    expect(idsOf(withNodes(['cp-1', 'w-1'], 'ours w-2 "!removed"'), false)).toContain('cp-1/removed-hosts/readmit');
  });
});

describe('removed hosts', () => {
  test('are known from the state directory and from the API, which knows better while it responds', () => {
    expect(removedHostNames(withNodes(['cp-1', 'w-1'], 'ours w-4 "!removed"'), ['w-1', 'w-3'])).toEqual(['w-3', 'w-4']);
    expect(removedHostNames(apiDown, ['w-1', 'w-3'])).toEqual(['w-1', 'w-3']);
  });

  test('are not taken from the data of an interrupted restore', () => {
    const restored = withProbes(withNodes(['cp-1', 'w-3'], 'ours w-1 "!removed"'), { members: 'data\nrestored restore-1' });
    expect(removedHostNames(restored, ['w-3'])).toEqual(['w-3']);
  });

  test('are refused again as soon as the restored API responds', () => {
    const playbook = restoreFromBackup({ sha256: 'a'.repeat(64), size: 1, run: 'r', at: 0, removed: ['w-3'] });
    expect(makePlan(playbook, apiDown, apiDown.states).steps.find(({ id }) => id === 'cp-1/restore/removed')!.needs).toEqual([
      'cp-1/restore/api',
    ]);
  });

  test('are not installed again from a cluster file that still lists them', () => {
    const refused: object = expect.objectContaining({ code: 'RESTORE_HOST_REMOVED', where: { host: 'w-2' } });
    expect(() => refuseRemovedHosts(apiDown, ['w-2'])).toThrow(refused);
    expect(() => refuseRemovedHosts(withHost(withNodes(['cp-1', 'w-1']), 'w-2', emptyState), [])).toThrow(refused);
    for (const context of [apiDown, withNodes(['cp-1', 'w-1', 'w-2'])])
      expect(() => refuseRemovedHosts(withHost(context, 'w-2', emptyState), ['w-3'])).not.toThrow();
  });
});

describe('the local snapshot to restore', () => {
  const names = ['20261120T000000Z-v1.37.2', '20261119T000000Z-v1.36.3', '20261118T000000Z-v1.35.4', '20991120T000000Z-v1.38.0'].map(
    (rest) => `cp-1-${rest}`,
  );
  const context = withProbes(running, {
    snapshots: [...names, 'w-1-20261121T000000Z-v1.37.2'].map((name) => `snapshot ${name}.db 9`).join('\n'),
  });

  test('is the newest with a plausible date, or the one that is named', () => {
    expect(chooseSnapshot(context, undefined)).toMatchObject({ host: 'cp-1', path: `/var/lib/slipway/snapshots/${names[0]}.db` });
    for (const given of [names[1], `/var/lib/slipway/snapshots/${names[1]}.db`]) expect(chooseSnapshot(context, given).name).toBe(names[1]);
  });

  test('is replaced after an upgrade or rollback only if the cluster cannot restore it', () => {
    const isReplaced = (version: string): boolean =>
      outdatesSnapshots(withProbes(running, { snapshots: `snapshot cp-1-20261120T000000Z-v${version}.db 9` }));
    expect(['1.38.0', '1.37.2', '1.36.3', '1.35.4'].map(isReplaced)).toEqual([true, false, false, true]);
    expect(outdatesSnapshots(running)).toBe(false);
  });

  test('must exist, and be of this or the previous minor version', () => {
    expect(() => chooseSnapshot(context, 'other')).toThrow(
      expect.objectContaining({ code: 'RESTORE_NO_SNAPSHOT', hint: expect.stringContaining(names[0]!) }),
    );
    for (const name of names.slice(2))
      expect(() => chooseSnapshot(context, name)).toThrow(expect.objectContaining({ code: 'BACKUP_OTHER_VERSION' }));
  });
});
