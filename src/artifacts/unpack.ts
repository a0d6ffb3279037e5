import { realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { ExecaError, execa } from 'execa';
import { isCode, isSlipwayError } from '../base/errors.ts';
import { unlessMissing } from '../base/files.ts';
import { programMissing } from './archive.ts';
import { isDiskError } from './files.ts';
import type { Archive } from './types.ts';

/** What no artefact comes near: the largest has 200 MB. Whoever sends more wants to fill the disk. */
export const SIZE_LIMIT = 2 * 2 ** 30;

export interface UnpackRequest {
  compression: Archive['compression'];
  /** Empty, and on this machine's disk. */
  directory: string;
  /** Name to path in the archive, of what is wanted of it. */
  members: Readonly<Record<string, string>>;
  signal?: AbortSignal | undefined;
  /** Bytes of what is unpacked, at most. Default: SIZE_LIMIT. */
  limit?: number | undefined;
}

/**
 * Unpacks a tar that somebody else made, and returns where its members are: plain files that lie where they seem to, and no larger than the limit.
 * Rejects with what is wrong in a few words, or with what `isOurFault`.
 */
export async function unpack(archive: AsyncIterable<Uint8Array>, request: UnpackRequest): Promise<Record<string, string>> {
  const { compression, directory, members, signal, limit = SIZE_LIMIT } = request;
  const cancel = signal ? { cancelSignal: signal } : {};
  const tar = execa('tar', ['-xf', '-', '-C', directory, '--no-same-owner'], { env: { LC_ALL: 'C' }, ...cancel });
  const work: Promise<unknown>[] = [];
  if (compression === 'gzip') work.push(pipeline(archive, createGunzip(), limited(limit), tar.stdin));
  else {
    const zstd = execa('zstd', ['-dcq'], { buffer: { stdout: false }, ...cancel });
    work.push(pipeline(zstd.stdout, limited(limit), tar.stdin), zstd, pipeline(archive, zstd.stdin));
  }
  // All of them: whoever removes the directory after a failure must not meet a program that still writes there.
  const results = await Promise.allSettled([...work, tar]);
  const failures = results.flatMap((result) =>
    result.status === 'rejected' && !isHangUp(result.reason) ? [explained(result.reason)] : [],
  );
  if (failures.length > 0) throw failures.find(isOurFault) ?? failures[0];

  const root = await realpath(directory);
  const files: Record<string, string> = {};
  for (const [name, member] of Object.entries(members)) {
    const path = join(root, member);
    const real = await unlessMissing(realpath(path));
    if (real === undefined) throw new Error(`it has no ${member}`);
    const entry = await stat(real);
    if (real !== path || !entry.isFile()) throw new Error(`${member} is not a regular file`);
    if (entry.size > limit) throw tooLarge(limit);
    files[name] = path;
  }
  return files;
}

/** Whether `unpack` failed for this machine's disk or a program that it lacks (ARTIFACT_TOOL_MISSING), and not for the archive. */
export function isOurFault(error: unknown): boolean {
  return isDiskError(error) || isSlipwayError(error);
}

/** tar tells of a full disk in words alone; GNU's, when a part still fitted, in words of its own. */
const NO_ROOM = /^.*(No space left on device|Dis[kc] quota exceeded|Wrote only \d+ of \d+ bytes)$/im;
const NO_ROOM_ERRNO = 'ENOSPC';

function explained(error: unknown): unknown {
  if (!(error instanceof ExecaError)) return error;
  if (error.code === 'ENOENT') return programMissing(error.command.startsWith('tar') ? 'tar' : 'zstd');
  const [said] = NO_ROOM.exec(String(error.stderr)) ?? [];
  return said === undefined ? error : Object.assign(new Error(said, { cause: error }), { code: NO_ROOM_ERRNO });
}

/** Whether somebody only stopped because the next in the row did; that one says why. */
function isHangUp(error: unknown): boolean {
  const signal = typeof error === 'object' && error !== null && 'signal' in error ? error.signal : undefined;
  return signal === 'SIGPIPE' || isCode(error, 'EPIPE', 'ERR_STREAM_PREMATURE_CLOSE');
}

function limited(limit: number): Transform {
  let size = 0;
  return new Transform({
    transform(chunk: Buffer, _encoding, next) {
      size += chunk.length;
      if (size > limit) next(tooLarge(limit));
      else next(undefined, chunk);
    },
  });
}

function tooLarge(limit: number): Error {
  return new Error(`it unpacks to more than ${limit} bytes`);
}
