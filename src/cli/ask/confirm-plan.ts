import { SlipwayError } from '../../base/errors.ts';
import type { Confirm } from '../../verbs/run.ts';
import type { GlobalOptions } from '../commands/options.ts';
import type { Io } from '../io.ts';
import { planText } from '../result/plan-text.ts';
import type { CommandSession } from '../run/session.ts';
import { painter } from '../style.ts';
import { ask } from './ask.ts';

interface Confirming {
  options: GlobalOptions;
  io: Io;
  /** Printed after the plan. */
  note?: string | undefined;
}

/** Shows the plan and asks for confirmation, unless --yes was given. */
export function confirmPlan({ settleDisplay }: CommandSession, { options, io, note }: Confirming): Confirm {
  return async ({ plan, diffs, context: { cluster, limit } }) => {
    await settleDisplay();
    io.stderr.write(
      `${planText(plan, { paint: painter(io.color.stderr), details: options.verbose, diffs })}\n${note === undefined ? '' : `${note}\n`}`,
    );
    if (options.yes) return true;
    if (!io.interactive || !options.input) {
      throw new SlipwayError('cannot prompt to confirm this plan: there is no terminal', {
        code: 'CONFIRMATION_NEEDED',
        category: 'usage',
        hint: 'review it with slipway plan, then run the command with --yes',
      });
    }
    return ask(
      io,
      `Do this to ${limit === undefined ? `the ${cluster.hosts.length} hosts` : limit.join(', ')} of cluster ${cluster.name}?`,
    );
  };
}
