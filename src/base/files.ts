import { open, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { codeOf } from './errors.ts';

/** The value of a file operation, or undefined when the file does not exist. */
export async function unlessMissing<T>(operation: Promise<T>): Promise<T | undefined> {
  try {
    return await operation;
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

/** An inaccessible path counts as missing: the caller gets the real error when it tries to create the path. */
export const exists = (path: string): Promise<boolean> =>
  stat(path).then(
    () => true,
    () => false,
  );

export async function syncFile(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** After a rename: makes the new name survive a power loss. */
export const syncDirectory = syncFile;

const belowHome = { XDG_CACHE_HOME: '.cache', XDG_STATE_HOME: '.local/state' };

/** Slipway's cache or state directory. A relative path in the variable is ignored (XDG Base Directory Specification 0.8). */
export function xdgDirectory(variable: keyof typeof belowHome, env: Readonly<Record<string, string | undefined>>): string {
  const named = env[variable];
  return join(named && isAbsolute(named) ? named : join(homedir(), belowHome[variable]), 'slipway');
}
