import { writeFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { PassThrough, type Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { execa } from 'execa';
import { isCode, isSlipwayError } from '../base/errors.ts';
import { programMissing } from './archive.ts';
import { isDiskError } from './files.ts';
import { tarEntries } from './tar.ts';
import type { Archive } from './types.ts';

/** Protects the disk from a hostile server. The largest artifact has 200 MB. */
export const SIZE_LIMIT = 2 * 2 ** 30;

export interface UnpackRequest {
  compression: Archive['compression'];
  /** An empty local directory. */
  directory: string;
  /** The files to extract: a name for each, and its path in the archive. */
  members: Readonly<Record<string, string>>;
  signal?: AbortSignal | undefined;
  /** The most bytes that the archive may decompress to. Default: SIZE_LIMIT. */
  limit?: number | undefined;
}

/**
 * Extracts the requested regular files from an untrusted tar, and returns their paths by name. Nothing else is written, and no path comes
 * from the archive. Rejects with a short description of what is wrong with the archive, or with an error for which `isLocalFailure` is true.
 */
export async function unpack(archive: AsyncIterable<Uint8Array>, request: UnpackRequest): Promise<Record<string, string>> {
  const { output, work } = decompress(archive, request);
  const extracting = extractMembers(limited(output, request.limit ?? SIZE_LIMIT), request).finally(() => output.destroy());
  // Everything must have ended before the caller removes the directory.
  const results = await Promise.allSettled([...work, extracting]);
  request.signal?.throwIfAborted();
  const failures = results.flatMap((result): unknown[] =>
    result.status === 'rejected' && !isHangUp(result.reason) ? [result.reason] : [],
  );
  if (failures.length > 0) throw failures.find(isLocalFailure) ?? failures[0];
  return extracting;
}

/** Whether `unpack` failed because of this machine's disk or a missing program (ARTIFACT_TOOL_MISSING), rather than the archive. */
export function isLocalFailure(error: unknown): boolean {
  return isDiskError(error) || isSlipwayError(error);
}

function decompress(
  archive: AsyncIterable<Uint8Array>,
  { compression, signal }: UnpackRequest,
): { output: Readable; work: Promise<unknown>[] } {
  const output = new PassThrough();
  if (compression === 'gzip') return { output, work: [pipeline(archive, createGunzip(), output, { signal })] };
  // Node.js 20 has no zstd of its own.
  const zstd = execa('zstd', ['-dcq'], { buffer: { stdout: false }, ...(signal && { cancelSignal: signal }) });
  const exited = zstd.catch((error: unknown) => {
    throw isCode(error, 'ENOENT') ? programMissing('zstd') : error;
  });
  return { output, work: [pipeline(archive, zstd.stdin), exited, pipeline(zstd.stdout, output)] };
}

async function extractMembers(tar: AsyncIterable<Uint8Array>, { directory, members }: UnpackRequest): Promise<Record<string, string>> {
  const wanted = Object.values(members).map(normalized);
  const extracted = new Map<string, string>();
  for await (const { header, content } of tarEntries(tar)) {
    const name = normalized(header.name);
    const isWanted = wanted.includes(name);
    const shadowed = header.type === 'directory' ? undefined : wanted.find((member) => member.startsWith(`${name}/`));
    if (shadowed !== undefined || (isWanted && header.type !== 'file')) throw new Error(`${shadowed ?? name} is not a regular file`);
    if (isWanted) {
      const path = join(directory, `${wanted.indexOf(name)}-${posix.basename(name)}`);
      await writeFile(path, content, { mode: (header.mode & 0o755) | 0o600 });
      extracted.set(name, path);
    } else if (header.type !== 'directory') for await (const _ of content);
  }
  return Object.fromEntries(
    Object.entries(members).map(([name, member]) => {
      const path = extracted.get(normalized(member));
      if (path === undefined) throw new Error(`it has no ${member}`);
      return [name, path];
    }),
  );
}

/** `./bin/tool` and `bin/tool/` are both `bin/tool`. */
const normalized = (path: string): string => posix.normalize(path).replace(/\/$/, '');

async function* limited(chunks: AsyncIterable<Uint8Array>, limit: number): AsyncGenerator<Uint8Array> {
  let size = 0;
  for await (const chunk of chunks) {
    size += chunk.length;
    if (size > limit) throw new Error(`it unpacks to more than ${limit} bytes`);
    yield chunk;
  }
}

/** Whether a stage of the pipeline failed only because a later one stopped, which has the real error. */
function isHangUp(error: unknown): boolean {
  const signal = typeof error === 'object' && error !== null && 'signal' in error ? error.signal : undefined;
  return signal === 'SIGPIPE' || isCode(error, 'EPIPE', 'ERR_STREAM_PREMATURE_CLOSE', 'ABORT_ERR');
}
