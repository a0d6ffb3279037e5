import { setTimeout as delay } from 'node:timers/promises';
import { SlipwayError } from './errors.ts';

/** Time as an input, for code that waits. */
export interface Clock {
  /** Milliseconds since 1970. Never decreases, even when the system's time is set back. */
  now(): number;
  /** Rejects with ABORTED as soon as the signal is aborted. */
  sleep(ms: number, signal: AbortSignal): Promise<void>;
}

export const systemClock: Clock = {
  now: () => performance.timeOrigin + performance.now(),
  sleep: (ms, signal) =>
    delay(ms, undefined, { signal }).catch((cause: unknown) => {
      throw new SlipwayError('interrupted while waiting', { code: 'ABORTED', category: 'aborted', cause });
    }),
};
