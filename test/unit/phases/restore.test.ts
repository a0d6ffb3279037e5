import { describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { restore } from '../../../playbooks/restore.ts';
import { isSlipwayError } from '../../../src/base/errors.ts';
import { API_SERVER_UNIT } from '../../../src/components/kube-apiserver.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';
import { refuseRestore, warnOfUnstartedApi } from '../../../src/phases/restore.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { contextOf } from './context.ts';

const playbook = restore({ othersAreGone: true }, Date.UTC(2026, 11, 1));
const DATA = 'data\nsize 1000000';

/** All three hosts are control planes with etcd; what each prints of its members, or that it cannot be read. */
function lost(probes: Readonly<Record<string, string | undefined>>, free?: number, loaded = true): Context {
  const units = { [API_SERVER_UNIT]: { loaded, enabled: true, active: 'activating', needsReload: false, restarts: 0, digest: undefined } };
  const context = contextOf('', (cluster) => ({
    ...cluster,
    hosts: cluster.hosts.map((host) => ({ ...host, roles: ['control-plane', 'etcd'] })),
  }));
  const there = Object.entries(probes).filter(([, text]) => text !== undefined);
  const disk = free === undefined ? [] : [{ path: '/var/lib/etcd', free, total: 2 ** 40 }];
  return {
    ...context,
    limit: ['cp-1'],
    facts: Object.fromEntries(there.map(([name]) => [name, { ...context.facts[name]!, disks: disk }])),
    states: Object.fromEntries(
      there.map(([name, text]) => [name, { ...emptyState, units, probes: { [MEMBERS_PROBE.name]: membersProbe(text!) } }]),
    ),
  };
}

const member = (name: string, address: string): string =>
  `\nmember, 1abc, started, ${name}, https://${address}:2380, https://${address}:2379, false`;

function refusal(context: Context, othersAreGone = false): string | undefined {
  try {
    refuseRestore(context, { othersAreGone });
    return undefined;
  } catch (error) {
    return isSlipwayError(error) ? `${error.code} ${error.message}` : String(error);
  }
}

describe('a restore from one member', () => {
  test('takes nobody for gone who cannot be reached', () => {
    const context = lost({ 'cp-1': DATA, 'w-1': undefined, 'w-2': undefined });
    expect(refusal(context)).toBe('RESTORE_UNREACHABLE w-1 and w-2 cannot be reached from here, which does not mean that they are gone');
    expect(refusal(context, true)).toBeUndefined();
  });

  test('asks for nothing where the others were installed anew, and not beside one that has data', () => {
    expect(refusal(lost({ 'cp-1': DATA, 'w-1': '', 'w-2': '' }))).toBeUndefined();
    expect(refusal(lost({ 'cp-1': DATA, 'w-1': DATA, 'w-2': undefined }), true)).toMatch(/^RESTORE_OTHERS w-1/);
  });

  test('needs the database of the member, and not its log', () => {
    expect(refusal(lost({ 'cp-1': 'data\ndeleted database' }), true)).toMatch(/^RESTORE_NO_DATA/);
    expect(refusal(lost({ 'cp-1': `${DATA}\ndeleted log` }), true)).toBeUndefined();
  });

  test('wants room for a second copy before anything is stopped', () => {
    expect(refusal(lost({ 'cp-1': DATA }, 100 * 2 ** 20), true)).toMatch(/^RESTORE_NO_SPACE .*need/);
    expect(refusal(lost({ 'cp-1': DATA }, 2 ** 30), true)).toBeUndefined();
  });

  test('is refused while etcd answers, unless it is the one that an earlier run has made', () => {
    const one = `${DATA}${member('cp-1', '10.0.0.11')}`;
    expect(refusal(lost({ 'cp-1': `${one}${member('w-1', '10.0.0.21')}` }))).toMatch(/^RESTORE_NEEDLESS/);
    const restored = lost({ 'cp-1': one });
    expect(refusal(restored)).toBeUndefined();
    const ids = (context: Context): string[] => makePlan(playbook, context, context.states).steps.map(({ id }) => id);
    expect(ids(lost({ 'cp-1': DATA }))).toEqual(['cp-1/restore/etcd', 'cp-1/restore/api']);
    expect(ids(restored)).toEqual(['cp-1/restore/api']);
  });

  test('makes room in an etcd that had none before the API server starts, also where an earlier run was ended between the two', () => {
    const steps = (probe: string) => makePlan(playbook, lost({ 'cp-1': probe }), lost({ 'cp-1': probe }).states).steps;
    expect(steps(DATA)[0]!.action).toMatchObject({ script: expect.stringContaining('*NOSPACE*) /etc/etcd/defrag space') });
    expect(JSON.stringify(steps(DATA))).not.toContain('endpoint health');
    expect(steps(`${DATA}\nNOSPACE${member('cp-1', '10.0.0.11')}`)).toMatchObject([
      { id: 'cp-1/etcd/space' },
      { id: 'cp-1/restore/api', needs: ['cp-1/etcd/space'] },
    ]);
  });

  test('leaves an API server that cannot be started to repair, and says so', () => {
    const context = lost({ 'cp-1': DATA }, undefined, false);
    expect(makePlan(playbook, context, context.states).steps.map(({ id }) => id)).toEqual(['cp-1/restore/etcd']);
    const events: unknown[] = [];
    for (const each of [context, lost({ 'cp-1': DATA })]) warnOfUnstartedApi(each, { emit: (event) => events.push(event) });
    expect(events).toMatchObject([{ hint: 'slipway repair --limit cp-1 brings it back afterwards' }]);
  });

  test('is text that a POSIX shell can read', async () => {
    const context = lost({ 'cp-1': DATA });
    const [step] = makePlan(playbook, context, context.states).steps;
    await execa('sh', ['-n'], { input: step!.action.kind === 'script' ? step!.action.script : '' });
  });
});
