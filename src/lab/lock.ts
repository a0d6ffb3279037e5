import { mkdir, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { execa } from 'execa';
import { SlipwayError, bug, isSlipwayError } from '../base/errors.ts';
import { searchPath } from './command.ts';

export interface LockOptions {
  /** Wait for another holder to end; otherwise a held lock is LAB_BUSY. */
  wait: boolean;
  /** What is locked, for the message. */
  what: string;
}

const busy = 75;

/**
 * Seconds to wait even without `wait`. The child that holds a killed run's lock exits a moment later, which on a busy machine can be after
 * the next command has started.
 */
const GRACE = 2;

/** Runs `work` under an exclusive flock on `file`, which is removed afterwards. The lock is released if the run is killed. */
export async function withLock<T>(file: string, options: LockOptions, work: () => Promise<T>): Promise<T> {
  const release = await takeLock(file, options);
  try {
    return await work();
  } finally {
    await release();
  }
}

/** Like `withLock`, but does nothing if another run holds the lock. */
export async function unlessBusy(file: string, work: () => Promise<void>): Promise<void> {
  try {
    await withLock(file, { wait: false, what: file }, work);
  } catch (error) {
    if (!isSlipwayError(error) || error.code !== 'LAB_BUSY') throw error;
  }
}

/** Takes the lock for work that is not a single function, and returns the function that releases it. */
export async function takeLock(file: string, options: LockOptions): Promise<() => Promise<void>> {
  for (let tries = 0; tries < 100; tries += 1) {
    await mkdir(dirname(file), { recursive: true });
    const lock = await hold(file, options.wait);
    if (typeof lock === 'function') return lock;
    if (lock === 'stale') continue;
    throw new SlipwayError(`another run is working on ${options.what}`, {
      code: 'LAB_BUSY',
      category: 'locked',
      where: { file },
      hint: 'Wait until it finishes.',
    });
  }
  throw bug(`the lock ${file} cannot be taken`);
}

/**
 * A child process holds the lock, and exits when this process closes its pipe. If the previous holder removed the file during the wait, the
 * lock is stale; the child detects this by comparing the path with its file descriptor.
 */
async function hold(file: string, wait: boolean): Promise<'busy' | 'stale' | (() => Promise<void>)> {
  const script = '[ /proc/self/fd/3 -ef "$0" ] || exit 1; echo held; exec cat';
  const options = [...(wait ? [] : ['--timeout', String(GRACE)]), '--conflict-exit-code', String(busy)];
  // Descriptor 3 is opened by the outer shell, so that its number is known.
  const child = execa('sh', ['-c', 'exec 3<>"$1"; shift; flock "$@" 3 || exit; exec sh -c "$SCRIPT" "$FILE"', 'lock', file, ...options], {
    reject: false,
    stdin: 'pipe',
    buffer: false,
    env: { SCRIPT: script, FILE: file, PATH: searchPath() },
  });
  const held = await new Promise<boolean>((resolve) => {
    child.stdout.once('data', () => {
      resolve(true);
    });
    void child.then(() => {
      resolve(false);
    });
  });
  if (!held) return (await child).exitCode === busy ? 'busy' : 'stale';
  return async () => {
    await rm(file, { force: true });
    child.stdin.end();
    await child;
  };
}
