import { status as statusOf } from '../../verbs/status.ts';
import { exitCodes } from '../result/exit-code.ts';
import { formatted } from '../result/formatted.ts';
import { statusText } from '../result/status-text.ts';
import { withSession } from '../run/session.ts';
import { painter } from '../style.ts';
import { columnsOf } from '../writer.ts';
import type { Handler } from './command.ts';
import { globalOptions } from './options.ts';

export const status: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  return withSession('status', { options, io }, async (session) => {
    const state = await statusOf(session, { drift: given['drift'] === true });
    await session.settleDisplay();
    const showing = { paint: painter(io.color.stdout), columns: columnsOf(io.stdout) };
    io.stdout.write(formatted(options.output, { data: state.report, text: () => statusText(state, showing) }));
    // A script that checks only the exit code must not conclude that there is no drift.
    if (state.comparison && state.problem) return exitCodes.refused;
    const drifted = state.comparison !== undefined && state.comparison.drift.length > 0;
    return drifted || (given['exitCode'] === true && !state.report.ok) ? exitCodes.pending : exitCodes.ok;
  });
};
