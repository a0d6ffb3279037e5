import { plan as planFor } from '../../verbs/apply.ts';
import { exitCodes } from '../result/exit-code.ts';
import { nextCommand } from '../result/next-command.ts';
import { printPlan, savePlan } from '../result/plan-output.ts';
import { withSession } from '../run/session.ts';
import type { Handler } from './command.ts';
import { globalOptions, refuseUnwritable } from './options.ts';

export const plan: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const out = given['out'] as string | undefined;
  if (out !== undefined) await refuseUnwritable(out, '--out');
  return withSession('plan', { options, io }, async (session) => {
    const planned = await planFor(session, options);
    if (out !== undefined) await savePlan(out, planned);
    await session.settleDisplay();
    await printPlan(planned, { io, options, next: nextCommand(out === undefined ? ['apply'] : ['apply', out], options) });
    return given['detailedExitcode'] === true && planned.plan.steps.length > 0 ? exitCodes.pending : exitCodes.ok;
  });
};
