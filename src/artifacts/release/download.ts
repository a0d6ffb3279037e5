import { mkdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { sha256Of } from '../../base/digest.ts';
import { SlipwayError, isSlipwayError } from '../../base/errors.ts';
import { unlessMissing } from '../../base/files.ts';
import { sha256OfFile, writeFileDurably, writeStream } from '../files.ts';
import { SIZE_LIMIT } from '../unpack.ts';
import { get, statusError, wrap, type RequestOptions } from './http.ts';

export interface DownloadRequest extends RequestOptions {
  url: string;
  /** Expected digest of the bytes, hex. */
  sha256: string;
  /** Where the expected digest comes from, such as a file or a URL. Used in messages. */
  saidBy: string;
  /** The destination of the verified file. Must be on the same file system as `partial`. */
  path: string;
  /** The directory for partial downloads. */
  partial: string;
  onBytes?: ((done: number, total: number | undefined) => void) | undefined;
}

/**
 * Downloads a file, resuming where an earlier attempt or process stopped. Throws ARTIFACT_CHECKSUM_MISMATCH (failed), ARTIFACT_NOT_FOUND
 * (failed), ARTIFACT_SOURCE_UNREACHABLE (unreachable), ABORTED (aborted).
 */
export async function download(request: DownloadRequest): Promise<void> {
  await mkdir(request.partial, { recursive: true });
  const part = join(request.partial, sha256Of(`${request.url} ${request.sha256}`));
  await withRetries(() => receive(request, part), request);

  const got = await sha256OfFile(part, request.signal);
  if (got !== request.sha256) {
    await discard(part);
    throw checksumMismatch(request.url, { ...request, got });
  }
  await rename(part, request.path);
  await discard(part);
}

export function checksumMismatch(
  what: string,
  { sha256, saidBy, got }: Pick<DownloadRequest, 'sha256' | 'saidBy'> & { got: string },
): SlipwayError {
  return new SlipwayError(`${what} does not match ${saidBy}`, {
    code: 'ARTIFACT_CHECKSUM_MISMATCH',
    category: 'failed',
    evidence: `expected ${sha256}, got ${got}`,
    hint: 'Run the same command again. If it happens again, something on the network path alters downloads: do not use them.',
  });
}

/** Retries `body` a few times, with pauses, while the server is unreachable. */
export async function withRetries<T>(
  body: () => Promise<T>,
  { signal, pausesMs = [500, 2_000, 5_000] }: Pick<RequestOptions, 'signal' | 'pausesMs'>,
): Promise<T> {
  for (const pause of pausesMs) {
    try {
      return await body();
    } catch (error) {
      if (!isSlipwayError(error) || error.code !== 'ARTIFACT_SOURCE_UNREACHABLE') throw error;
    }
    await sleep(pause, undefined, signal ? { signal } : {});
  }
  return body();
}

/** Appends the missing bytes to the partial download `part`. */
async function receive(request: DownloadRequest, part: string): Promise<void> {
  const { url, onBytes, signal } = request;
  const have = (await unlessMissing(stat(part)))?.size ?? 0;
  const validator = have > 0 ? await unlessMissing(readFile(`${part}.etag`, 'utf8')) : undefined;
  // Without a strong validator, the remaining bytes could belong to a different file (RFC 9110, 13.1.5).
  const resume = validator ? { range: `bytes=${have}-`, 'if-range': validator } : undefined;
  const reply = await get(url, { ...request, headers: { ...request.headers, ...resume, 'accept-encoding': 'identity' } });
  if (reply.status === 416) {
    reply.body.resume();
    // The file is already complete. If it is corrupt, the checksum will not match.
    return;
  }
  const appends = reply.status === 206;
  if (reply.status !== 200 && !appends) throw statusError(url, reply);
  if (!appends) {
    const etag = reply.headers.etag;
    await rm(`${part}.etag`, { force: true });
    if (etag?.startsWith('"')) await writeFileDurably(`${part}.etag`, etag);
  }

  let done = appends ? have : 0;
  const length = Number(reply.headers['content-length']);
  const total = Number.isInteger(length) ? done + length : undefined;
  async function* counted(body: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of body) {
      done += chunk.length;
      if (Math.max(done, total ?? 0) > SIZE_LIMIT) throw tooLarge(url);
      onBytes?.(done, total);
      yield chunk;
    }
  }
  try {
    await pipeline(reply.body, counted, await writeStream(part, appends ? 'a' : 'w'), signal ? { signal } : {});
  } catch (error) {
    reply.body.destroy();
    if (isSlipwayError(error)) await discard(part);
    throw wrap(new URL(url), error);
  }
}

function tooLarge(url: string): SlipwayError {
  return new SlipwayError(`${url} exceeds the download size limit`, {
    code: 'ARTIFACT_DOWNLOAD_INVALID',
    category: 'failed',
    evidence: `it has more than ${SIZE_LIMIT} bytes`,
    hint: 'Check the proxy or the mirror, or set spec.artifacts.source to another source.',
  });
}

async function discard(part: string): Promise<void> {
  await rm(part, { force: true });
  await rm(`${part}.etag`, { force: true });
}
