import { existsSync } from 'node:fs';
import type { Io } from '../io.ts';
import { exitCodes } from '../result/exit-code.ts';
import type { Handler } from './command.ts';

/** Runs the setup wizard if there is no cluster file yet, then installs the cluster. */
export const install: Handler = async ({ options }, io) => {
  const file = String(options['file']);
  const asks = io.interactive && options['input'] !== false && options['yes'] !== true;
  if (asks && !existsSync(file))
    return (await import('./init.ts')).initThen({ args: [file], options: {} }, io, { later: options, wanted: 'apply' });
  return (await import('./apply.ts')).apply({ args: [], options }, io);
};

/** Handles `slipway` without arguments in a terminal: starts the wizard, or shows the cluster's status and the usual next commands. */
export async function start(run: (argv: readonly string[]) => Promise<number>, io: Io): Promise<number> {
  if (!existsSync('cluster.yaml')) {
    io.stderr.write('There is no cluster.yaml here. These questions make one.\nCtrl-C leaves; slipway --help lists all commands.\n\n');
    return run(['init']);
  }
  const code = await run(['status']);
  if (code === exitCodes.ok)
    io.stderr.write('\nUsual next: slipway plan, slipway apply, slipway verify; slipway --help lists all commands.\n');
  return code;
}
