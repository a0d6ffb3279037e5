import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { packageRoot } from '../../src/base/package-root.ts';
import type { Finished } from './lab.ts';

/** Milliseconds for one command line. */
const LIMIT_MS = 30 * 60_000;

export interface StandingSlipway {
  /** Runs one command line after the other, with nobody at the terminal. */
  run(directory: string, args: readonly string[]): Promise<Finished>;
  end(): void;
}

/**
 * The built command line in a process that stays. Starting the program anew is more than half of the work of a short run, and tests on hosts make hundreds
 * of those. Whatever is about the process itself (signals, its environment, a terminal) needs one of its own.
 */
export function standingSlipway(): StandingSlipway {
  let child: ChildProcess | undefined;
  let fault = '';
  let last: Promise<unknown> = Promise.resolve();

  async function started(): Promise<ChildProcess> {
    if (child?.connected) return child;
    const path = join(packageRoot(), 'test/helpers/standing-slipway.mjs');
    child = fork(path, { execArgv: [], stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
    child.stderr!.on('data', (text: Buffer) => (fault += text.toString()));
    await once(child, 'message');
    return child;
  }

  async function run(directory: string, args: readonly string[]): Promise<Finished> {
    const program = await started();
    const limit = setTimeout(() => program.kill('SIGKILL'), LIMIT_MS);
    program.send({ directory, args });
    // It tells how the run ended, or ends itself: with a fault that nobody has caught, as the program would.
    const ended = new AbortController();
    const [told] = await Promise.race([
      once(program, 'message', { signal: ended.signal }) as Promise<[Finished]>,
      once(program, 'close', { signal: ended.signal }).then(([code]) => [{ exitCode: Number(code ?? 137), stdout: '', stderr: fault }]),
    ]);
    ended.abort();
    clearTimeout(limit);
    return told;
  }

  return {
    run: (directory, args) => {
      const finished = last.then(() => run(directory, args));
      last = finished.catch(() => {});
      return finished;
    },
    end: () => {
      if (child?.connected) child.disconnect();
    },
  };
}
