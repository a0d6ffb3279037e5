import { expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { rollback, upgrade } from '../../../playbooks/upgrade.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { planning, type Wanted } from '../../../src/verbs/planning.ts';
import { contextOf } from '../phases/context.ts';
import { going } from '../phases/going.ts';
import { installed } from '../phases/installed.ts';

const checking = (context: Context, wanted: Wanted) => (): void => {
  const { playbook } = planning({ cluster: context.cluster } as OpenCluster, wanted);
  const { steps } = makePlan(playbook, context, context.states);
  for (const check of playbook.planChecks ?? []) void check(steps, context, {} as OpenCluster);
};

const changing = (component: string): Context => ({
  ...installed(contextOf(`  components: { ${component}: { args: { v: 3 } } }`)).context,
  states: installed(contextOf()).states,
});

test('nodes are not restarted without their gates', () => {
  expect(checking(changing('kubelet'), { skipPhase: ['ready'] })).toThrow(/^the phase ready cannot be skipped: running components on cp-1/);
});

test('any other phase may be left out, and that one where no node that serves is restarted', () => {
  for (const { id } of apply.phases.filter((phase) => phase.id !== 'ready'))
    expect(checking(changing('kubelet'), { skipPhase: [id] })).not.toThrow();
  for (const context of [contextOf(), changing('kube-scheduler')]) expect(checking(context, { skipPhase: ['ready'] })).not.toThrow();
});

test.each([
  ['control-plane', false, true],
  ['kubelet', false, false],
  ['drain-nodes', false, false],
  ['control-plane', true, false],
  ['kubelet', true, true],
  ['network', true, true],
])('nodes do not get ahead of the API servers: without %s, on the way back %s', (phase, back, refused) => {
  const upgrading = { back, force: false, timeout: 300 };
  const context = { ...(back ? going('1.36.3', '1.35.4') : going('1.35.4', '1.36.3')), intent: { verb: 'upgrade', upgrade: upgrading } };
  const check = checking(context, {
    playbook: back ? rollback : upgrade,
    intent: { verb: 'upgrade', upgrade: upgrading },
    skipPhase: [phase],
  });
  if (refused) expect(check).toThrow('nodes would run a newer version than the API servers');
  else expect(check).not.toThrow();
});
