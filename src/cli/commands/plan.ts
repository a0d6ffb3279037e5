import { writeFile } from 'node:fs/promises';
import { plan as planFor } from '../../verbs/apply.ts';
import { exitCodes } from '../result/exit-code.ts';
import { formatted } from '../result/formatted.ts';
import { nextCommand } from '../result/next-command.ts';
import { planText } from '../result/plan-text.ts';
import { withSession } from '../run/session.ts';
import { painter } from '../style.ts';
import { escaped } from '../writer.ts';
import type { Handler } from './command.ts';
import { globalOptions, refuseUnwritable } from './options.ts';

export const plan: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const out = given['out'] as string | undefined;
  if (out !== undefined) await refuseUnwritable(out, '--out');
  return withSession('plan', { options, io }, async (session) => {
    const { plan: made, diffs, document: data } = await planFor(session, options);
    if (out !== undefined) await writeFile(out, escaped(`${JSON.stringify(data, null, 2)}\n`));
    await session.settleDisplay();
    const next = nextCommand(out === undefined ? ['apply'] : ['apply', out], options);
    io.stdout.write(
      formatted(options.output, {
        text: () => planText(made, { paint: painter(io.color.stdout), details: options.verbose, diffs, next }),
        data,
        exact: true,
      }),
    );
    return given['detailedExitcode'] === true && made.steps.length > 0 ? exitCodes.pending : exitCodes.ok;
  });
};
