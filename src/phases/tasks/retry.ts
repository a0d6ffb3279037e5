import { isCode, SlipwayError } from '../../base/errors.ts';
import type { TaskTools } from '../steps/api-task.ts';

type Waiting = Pick<TaskTools, 'clock' | 'signal'>;

/** Seconds for which a task repeats a request: an API server or a webhook may be restarting. */
export const RETRY_SECONDS = 60;

/** Every attempt starts kubectl or etcdctl, so the pause grows with the time that has passed. */
const pauseAfter = (elapsedMs: number): number => Math.min(2000, Math.max(500, elapsedMs / 10));

/** The cluster is not in the state that a task needs. */
export const stepFailed = (message: string, details: { evidence?: string; hint?: string } = {}): SlipwayError =>
  new SlipwayError(message, { code: 'STEP_FAILED', category: 'failed', ...details });

/** Unlike an interruption, a lost connection or a bug, these may not happen again. */
const isRetryable = (error: unknown): boolean => isCode(error, 'API_REQUEST_FAILED', 'ETCD_REQUEST_FAILED', 'STEP_FAILED');

/**
 * Polls until the condition holds, and returns false if the time runs out first. A failed request is repeated, and thrown if it was the
 * last attempt.
 */
export async function waitUntil({ clock, signal }: Waiting, seconds: number, condition: () => Promise<boolean>): Promise<boolean> {
  const start = clock.now();
  const isOver = (): boolean => clock.now() - start >= 1000 * seconds;
  for (;;) {
    try {
      if (await condition()) return true;
      if (isOver()) return false;
    } catch (error) {
      if (!isRetryable(error) || isOver()) throw error;
    }
    await clock.sleep(pauseAfter(clock.now() - start), signal);
  }
}

/** Repeats the work until it succeeds, and throws its last error if the time runs out first. */
export async function retry<T>(waiting: Waiting, work: () => Promise<T>, seconds = RETRY_SECONDS): Promise<T> {
  let result!: T;
  await waitUntil(waiting, seconds, async () => {
    result = await work();
    return true;
  });
  return result;
}

/** For work that a run can continue without. An interruption or a lost connection is still thrown. */
export async function bestEffort(work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!isRetryable(error)) throw error;
  }
}
