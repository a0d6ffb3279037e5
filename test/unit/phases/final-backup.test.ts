import { expect, test } from '@jest/globals';
import { reset } from '../../../playbooks/reset.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { finalBackupStep } from '../../../src/phases/reset/final-backup.ts';
import { INSTALLED_PROBE } from '../../../src/phases/reset/scripts.ts';
import { warnOfNoFinalBackup } from '../../../src/checks/guards/uninstall.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { contextOf } from './context.ts';

const RUNNING = membersProbe('data\nmember, abc, started, cp-1, https://10.0.0.11:2380, x, false');

function resetting(members: string, more: Partial<Context> = {}): { steps: readonly Step[]; warnings: EngineEvent[] } {
  const stateOf = (name: string) => ({
    ...emptyState,
    probes: { [INSTALLED_PROBE.name]: 'path /opt/slipway', [MEMBERS_PROBE.name]: name === 'cp-1' ? members : '' },
  });
  const states = Object.fromEntries(contextOf().cluster.hosts.map(({ name }) => [name, stateOf(name)]));
  const context = { ...contextOf(), clusterId: 'a'.repeat(32), states, ...more };
  const warnings: EngineEvent[] = [];
  warnOfNoFinalBackup(context, { emit: (event) => void warnings.push(event) });
  return { steps: makePlan(reset, context, states).steps, warnings };
}

test('reset changes no host before the final backup is saved, and lists the etcd data that it deletes', () => {
  const { steps, warnings } = resetting(RUNNING);
  const first = ['cp-1', 'w-1', 'w-2'].map((name) => steps.find(({ host }) => host === name)!.needs);
  expect(first).toEqual([[finalBackupStep], [finalBackupStep], [finalBackupStep]]);
  expect(steps.flatMap(({ deletes = [] }) => deletes)).toContainEqual({ host: 'cp-1', what: 'etcd data' });
  expect(warnings).toEqual([]);
});

test.each<[string, string, Partial<Context>, string[]]>([
  ['etcd stays', RUNNING, { limit: ['w-1'] }, []],
  ['etcd never had data', '', {}, []],
  ['etcd is down', 'data', {}, ['etcd does not respond']],
  [
    'the keys are lost',
    RUNNING,
    { clusterId: undefined, inventory: { authorities: {}, certificates: {}, secrets: {} } },
    ['does not have the keys'],
  ],
])('reset continues without a final backup when %s', (_, members, more, reasons) => {
  const { steps, warnings } = resetting(members, more);
  expect(steps.map(({ id }) => id)).not.toContain(finalBackupStep);
  expect(warnings).toMatchObject(reasons.map((reason) => ({ message: expect.stringContaining(reason) })));
});
