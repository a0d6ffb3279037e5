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

/** What we may not look at counts as not there: for whoever would make it next, and hears the reason then. */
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

/** Ours among the user's directories (XDG Base Directory Specification 0.8: a relative path in the variable is ignored). */
export function xdgDirectory(variable: keyof typeof belowHome, env: Readonly<Record<string, string | undefined>>): string {
  const named = env[variable];
  return join(named && isAbsolute(named) ? named : join(homedir(), belowHome[variable]), 'slipway');
}
