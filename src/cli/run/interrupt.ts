import type { Io } from '../io.ts';
import { showCursor } from '../writer.ts';

export interface Interruptible {
  signal: AbortSignal;
  /** Stops handling interrupts. */
  end(): void;
}

interface Stopping {
  /** Called on the first interrupt. */
  stopping: () => void;
  logPath: string;
  leave?: () => void;
}

/** The first interrupt stops the work at the next safe point. The second exits immediately and prints how to resume. */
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

/** Runs `work` with a signal that Ctrl-C aborts. For work that needs no orderly shutdown. */
export async function interruptible<T>(io: Pick<Io, 'onInterrupt'>, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const end = io.onInterrupt(() => controller.abort());
  try {
    return await work(controller.signal);
  } finally {
    end();
  }
}
