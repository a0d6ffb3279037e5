import type { Io } from '../io.ts';
import { showCursor } from '../writer.ts';

export interface Interruptible {
  signal: AbortSignal;
  /** Interrupts are no business of ours any more. */
  end(): void;
}

interface Stopping {
  /** Answers the first one. */
  stopping: () => void;
  logPath: string;
  leave?: () => void;
}

/** The first interrupt asks the work to stop where it is safe; the second leaves at once, and says how to go on. */
export function stopOnInterrupt(
  io: Pick<Io, 'onInterrupt' | 'stderr' | 'animated'>,
  { stopping, logPath, leave = () => process.exit(130) }: Stopping,
): Interruptible {
  const controller = new AbortController();
  const end = io.onInterrupt(() => {
    if (controller.signal.aborted) {
      const advice = 'Running steps may not have finished. Run the same command again: it checks the hosts and resumes.';
      io.stderr.write(`${io.animated ? showCursor : ''}\nExited immediately. ${advice}\n  log: ${logPath}\n`);
      return leave();
    }
    controller.abort();
    stopping();
  });
  return { signal: controller.signal, end };
}

/** A signal that Ctrl-C aborts, for work that has nothing to leave in order. */
export async function interruptible<T>(io: Pick<Io, 'onInterrupt'>, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const end = io.onInterrupt(() => controller.abort());
  try {
    return await work(controller.signal);
  } finally {
    end();
  }
}
