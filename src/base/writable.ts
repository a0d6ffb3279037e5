import { randomBytes } from 'node:crypto';
import type { Stats } from 'node:fs';
import { access, constants, lstat, open, realpath, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { isCode } from './errors.ts';
import { unlessMissing } from './files.ts';

/** Checks that a file could be replaced by renaming a new file over it, and throws the reason if not. Changes nothing. */
export async function tryReplacing(path: string): Promise<void> {
  const file = await realpath(path).catch(() => path);
  const entry = await unlessMissing(stat(file));
  // Root could otherwise replace /dev/null with a regular file.
  if (entry && !entry.isFile()) throw noFile(entry);
  const probe = join(dirname(file), `.${basename(file)}.${randomBytes(8).toString('hex')}.tmp`);
  await (await open(probe, 'wx', 0o600)).close();
  await rm(probe);
  try {
    await access(file, constants.W_OK);
  } catch (error) {
    // A read-only file can still be replaced; an immutable one cannot.
    if (!isCode(error, 'ENOENT', 'EACCES')) throw error;
  }
}

/** Like `tryReplacing`, for a writer that does not follow symlinks and would replace the link itself, such as /dev/stdout. */
export async function tryReplacingNoFollow(path: string): Promise<void> {
  const entry = await unlessMissing(lstat(path));
  if (entry?.isSymbolicLink()) throw noFile(entry);
  await tryReplacing(path);
}

/** Checks that an existing path, such as a device or pipe, could be written in place, and throws the reason if not. */
export async function tryWriting(path: string): Promise<void> {
  const entry = await stat(path);
  if (entry.isDirectory()) throw noFile(entry);
  await access(path, constants.W_OK);
}

function noFile(entry: Stats): Error {
  return new Error(`it is ${entry.isDirectory() ? 'a directory' : entry.isSymbolicLink() ? 'a link' : 'not a regular file'}`);
}
