import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Writable } from 'node:stream';
import { dirname } from 'node:path';
import writeFileAtomic from 'write-file-atomic';
import { isCode, SlipwayError, messageOf } from '../base/errors.ts';
import { syncDirectory } from '../base/files.ts';

export async function sha256OfFile(path: string, signal?: AbortSignal): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path, { highWaterMark: 1 << 20, ...(signal ? { signal } : {}) })) hash.update(chunk as Buffer);
  return hash.digest('hex');
}

/** A stream into a file, which is there when this resolves: one that is opened later could appear after whoever gave it up has removed it. */
export async function writeStream(path: string, flags: 'w' | 'a' = 'w'): Promise<Writable> {
  return (await open(path, flags)).createWriteStream();
}

/** The bytes are on the disk when this returns, and the name always holds either the old text or the new one. */
export async function writeFileDurably(path: string, text: string): Promise<void> {
  await writeFileAtomic(path, text);
  await syncDirectory(dirname(path));
}

/** Whether our own disk refused: full, read-only, broken, not ours. */
export function isDiskError(error: unknown): boolean {
  return isCode(error, 'ENOSPC', 'EDQUOT', 'EACCES', 'EPERM', 'EROFS', 'ENOTDIR', 'EIO');
}

/** Turns what the file system refuses into ARTIFACT_CACHE_UNUSABLE (failed). */
export function cacheError(directory: string, error: unknown): unknown {
  if (!isDiskError(error)) return error;
  return new SlipwayError(`The cache ${directory} cannot be used: ${messageOf(error)}`, {
    code: 'ARTIFACT_CACHE_UNUSABLE',
    category: 'failed',
    hint: 'Free disk space or fix the write permissions, or point XDG_CACHE_HOME at another directory.',
    cause: error,
  });
}
