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

/** Opens a write stream whose file exists once this resolves. A lazily opened file could appear after the caller has cleaned it up. */
export async function writeStream(path: string, flags: 'w' | 'a' = 'w'): Promise<Writable> {
  return (await open(path, flags)).createWriteStream();
}

/** Writes a file atomically, and syncs it to disk before returning. */
export async function writeFileDurably(path: string, text: string): Promise<void> {
  await writeFileAtomic(path, text);
  await syncDirectory(dirname(path));
}

/** Whether the error comes from the local disk: full, read-only, failing, or access denied. */
export function isDiskError(error: unknown): boolean {
  return isCode(error, 'ENOSPC', 'EDQUOT', 'EACCES', 'EPERM', 'EROFS', 'ENOTDIR', 'EIO');
}

/** Turns a disk error into ARTIFACT_CACHE_UNUSABLE (failed). */
export function cacheError(directory: string, error: unknown): unknown {
  if (!isDiskError(error)) return error;
  return new SlipwayError(`The cache ${directory} cannot be used: ${messageOf(error)}`, {
    code: 'ARTIFACT_CACHE_UNUSABLE',
    category: 'failed',
    hint: 'Free disk space or fix the write permissions, or point XDG_CACHE_HOME at another directory.',
    cause: error,
  });
}
