import { repair as repairHosts } from '../../verbs/repair.ts';
import { confirmPlan } from '../ask/confirm-plan.ts';
import { ending } from '../result/ending.ts';
import { withSession } from '../run/session.ts';
import type { Handler } from './command.ts';
import { globalOptions } from './options.ts';

/** Reverts configuration drift on the hosts, and changes nothing else. */
export const repair: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  return withSession('repair', { options, io }, async (session) => {
    const { finish, pending } = await repairHosts(session, { ...options, confirm: confirmPlan(session, { options, io }) });
    return ending(session, { finish, options, io, pending }, (took) =>
      finish.kind === 'unchanged' ? `Nothing to repair (${took}).` : `Repaired in ${took}.`,
    );
  });
};
