import { randomBytes } from 'node:crypto';
import type { Stats } from 'node:fs';
import { access, constants, lstat, open, realpath, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { isCode } from './errors.ts';
import { unlessMissing } from './files.ts';

/** Tries whether a file could be replaced by a new one that takes its name, and changes nothing. Throws the reason when not. */
export async function tryReplacing(path: string): Promise<void> {
  const file = await realpath(path).catch(() => path);
  const entry = await unlessMissing(stat(file));
  // Root can put a file in the place of /dev/null.
  if (entry && !entry.isFile()) throw noFile(entry);
  const probe = join(dirname(file), `.${basename(file)}.${randomBytes(8).toString('hex')}.tmp`);
  await (await open(probe, 'wx', 0o600)).close();
  await rm(probe);
  try {
    await access(file, constants.W_OK);
  } catch (error) {
    // A file that is only closed to its owner can be replaced all the same; an immutable one cannot.
    if (!isCode(error, 'ENOENT', 'EACCES')) throw error;
  }
}

/** The same for a writer that follows no link, and would put its file in the link's place: /dev/stdout is one. */
export async function tryTakingName(path: string): Promise<void> {
  const entry = await unlessMissing(lstat(path));
  if (entry?.isSymbolicLink()) throw noFile(entry);
  await tryReplacing(path);
}

/** Tries whether something that is there could be written in place, as devices and pipes can. Throws the reason when not. */
export async function tryWriting(path: string): Promise<void> {
  const entry = await stat(path);
  if (entry.isDirectory()) throw noFile(entry);
  await access(path, constants.W_OK);
}

function noFile(entry: Stats): Error {
  return new Error(`it is ${entry.isDirectory() ? 'a directory' : entry.isSymbolicLink() ? 'a link' : 'not a regular file'}`);
}
