import { randomBytes } from 'node:crypto';
import { access, constants, open, realpath, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { codeOf } from './errors.ts';

/** Tries whether a file could be replaced by a new one that takes its name, and changes nothing. Throws what the file system says when not. */
export async function tryReplacing(path: string): Promise<void> {
  const file = await realpath(path).catch(() => path);
  const probe = join(dirname(file), `.${basename(file)}.${randomBytes(8).toString('hex')}.tmp`);
  await (await open(probe, 'wx', 0o600)).close();
  await rm(probe);
  try {
    await access(file, constants.W_OK);
  } catch (error) {
    // A file that is only closed to its owner can be replaced all the same; an immutable one cannot.
    if (!['ENOENT', 'EACCES'].includes(codeOf(error) ?? '')) throw error;
  }
}
