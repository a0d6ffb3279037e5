import { SlipwayError } from '../../base/errors.ts';
import type { Io } from '../io.ts';
import type { GlobalOptions } from '../commands/options.ts';
import { askText } from './ask.ts';

export interface NameQuestion {
  /** The cluster name that the user must type. */
  name: string;
  /** The value of `--confirm`. */
  given: string | undefined;
  /** What will be lost, as a sentence. */
  warning: string;
}

/** Confirms an irreversible action by asking for the cluster name. Throws CONFIRMATION_NEEDED and CONFIRMATION_WRONG (usage). */
export async function confirmByName(
  { name, given, warning }: NameQuestion,
  { options, io }: { options: GlobalOptions; io: Io },
): Promise<boolean> {
  if (given !== undefined) {
    refuseWrongName(name, given);
    return true;
  }
  if (!io.interactive || !options.input) {
    throw new SlipwayError('cannot prompt for confirmation: there is no terminal', {
      code: 'CONFIRMATION_NEEDED',
      category: 'usage',
      hint: `--confirm ${name} is required: --yes is not enough for this`,
    });
  }
  if ((await askText(io, `${warning} Type its name, ${name}, to continue:`)) === name) return true;
  io.stderr.write('That is not its name; nothing was changed.\n');
  return false;
}

/** Rejects a wrong `--confirm` value. Call it before connecting to any host. */
export function refuseWrongName(name: string, given: string | undefined): void {
  if (given === undefined || given === name) return;
  throw new SlipwayError(`the cluster’s name is ${name}, not ${given}`, {
    code: 'CONFIRMATION_WRONG',
    category: 'usage',
    hint: `if this is the cluster that you mean: --confirm ${name}`,
  });
}
