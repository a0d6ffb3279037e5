import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isCode } from '../base/errors.ts';

export interface MutexOptions {
  /** Called once if another process or call holds the lock. */
  onWaiting?: (() => void) | undefined;
  signal?: AbortSignal | undefined;
}

const REFRESH_MS = 5_000;
const STALE_MS = 30_000;
const RETRY_MS = 200;

/**
 * Runs `body` while holding the lock `PATH.lock`, so that two processes do not do the same work. The lock of a killed or suspended holder
 * is taken over after 30 s. Two holders at once are therefore possible, and harmless: the cache is consistent without a lock.
 */
export async function withMutex<T>(path: string, options: MutexOptions, body: () => Promise<T>): Promise<T> {
  const release = await acquire(path, options);
  try {
    return await body();
  } finally {
    await release().catch((error: unknown) => {
      // The lock was taken over.
      if (!isCode(error, 'ERELEASED', 'ENOTACQUIRED')) throw error;
    });
  }
}

async function acquire(path: string, { onWaiting, signal }: MutexOptions): Promise<() => Promise<void>> {
  // Loading it installs signal handlers, which only a run that fetches needs.
  const { default: lockfile } = await import('proper-lockfile');
  await mkdir(dirname(path), { recursive: true });
  for (let attempt = 0; ; attempt++) {
    try {
      return await lockfile.lock(path, { realpath: false, stale: STALE_MS, update: REFRESH_MS, onCompromised: () => undefined });
    } catch (error) {
      if (!isCode(error, 'ELOCKED')) throw error;
    }
    if (attempt === 0) onWaiting?.();
    await sleep(RETRY_MS, undefined, { signal });
  }
}
