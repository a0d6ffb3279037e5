import { createHash, randomUUID } from 'node:crypto';
import { mkdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { bug, codeOf, SlipwayError } from '../base/errors.ts';
import { syncDirectory, syncFile, unlessMissing } from '../base/files.ts';
import { hasDigest, remember } from './cache.ts';
import { contentDigest, sumsText } from './digest.ts';
import { sha256OfFile, writeFileDurably, writeStream } from './files.ts';
import { bytesOf, bytesOfFile, tar, type Bytes } from './tar.ts';
import type { Archive, BareFile, LockedArtifact } from './types.ts';

/**
 * Most archives are created for a single run, which waits for them. Measured on the Kubernetes 1.37.2 binaries, level 9 takes six times as
 * long and saves a tenth of the size, which pays off only below 10 Mbit/s. Without compression, SSH spends more time on the extra bytes
 * than decompression takes.
 */
const ZSTD_LEVEL = 3;
const GZIP_LEVEL = 6;

/** Identifies an archive and its cache directory. */
export interface ArchiveName {
  directory: string;
  locked: LockedArtifact;
  compression: Archive['compression'];
  bare: Archive['bare'];
}

/** The cached archive, if it exists and is intact. */
export async function findArchive(name: ArchiveName): Promise<Archive | undefined> {
  const path = archivePath(name);
  const sha256 = (await unlessMissing(readFile(`${path}.sha256`, 'utf8')))?.trim();
  if (!sha256 || !(await hasDigest(path, sha256))) return undefined;
  return { path, size: (await stat(path)).size, sha256, compression: name.compression, bare: name.bare };
}

export interface ArchiveRequest extends ArchiveName {
  /** File name to path of its bytes. */
  paths: Readonly<Record<string, string>>;
  signal?: AbortSignal | undefined;
}

/**
 * Creates a flat tar of the artifact's files and SHA256SUMS, or just the bare file. Each archive is one zstd frame or gzip member, so
 * archives can be concatenated in one stream. Throws ARTIFACT_CACHE_CORRUPT (failed) if a file does not match its locked digest, and
 * ARTIFACT_TOOL_MISSING (failed) if zstd is not installed.
 */
export async function makeArchive(request: ArchiveRequest): Promise<Archive> {
  const { locked, compression, bare, signal } = request;
  const target = archivePath(request);
  await mkdir(dirname(target), { recursive: true });
  const temporary = `${target}.${randomUUID()}.tmp`;
  try {
    const content = await contentOf(request);
    await (compression === 'zstd' ? zstd(content, temporary, { flags: zstdFlags(locked), signal }) : gzip(content, temporary, signal));
    await syncFile(temporary);
    const sha256 = await sha256OfFile(temporary);
    // Write the checksum first. If either file is missing after an interruption, the archive is created again.
    await writeFileDurably(`${target}.sha256`, `${sha256}\n`);
    await rename(temporary, target);
    await syncDirectory(dirname(target));
    await remember(target);
    return { path: target, size: (await stat(target)).size, sha256, compression, bare };
  } finally {
    await rm(temporary, { force: true });
  }
}

const modeOf = (file: string): number => (file.endsWith('.tar') ? 0o644 : 0o755);

/** The file that a host writes from this artifact's bare archive. Undefined if the artifact has several files and so needs a tar. */
export function bareFileOf({ files }: LockedArtifact): BareFile | undefined {
  const [only, ...others] = Object.entries(files);
  if (only === undefined || others.length > 0) return undefined;
  const [name, sha256] = only;
  return { name, mode: modeOf(name).toString(8), sha256 };
}

async function contentOf({ locked, paths, bare }: ArchiveRequest): Promise<Bytes> {
  const files = await Promise.all(
    Object.entries(locked.files).map(async ([name, sha256]) => {
      const path = paths[name]!;
      const content = checked(bytesOfFile(path, (await stat(path)).size), { path, sha256 });
      return { name, mode: modeOf(name), content };
    }),
  );
  if (!bare) return tar([{ name: 'SHA256SUMS', mode: 0o644, content: bytesOf(sumsText(locked.files)) }, ...files]);
  if (files.length !== 1) throw bug(`${locked.name} has ${files.length} files, and cannot do without a tar`);
  return files[0]!.content;
}

/** Wraps the content so that reading it to the end fails if its digest does not match. */
function checked({ size, read }: Bytes, { path, sha256 }: { path: string; sha256: string }): Bytes {
  return {
    size,
    async *read() {
      const hash = createHash('sha256');
      for await (const chunk of read()) {
        hash.update(chunk);
        yield chunk;
      }
      if (hash.digest('hex') === sha256) return;
      throw new SlipwayError(`The cached file ${path} is corrupt`, {
        code: 'ARTIFACT_CACHE_CORRUPT',
        category: 'failed',
        hint: 'Run the same command again: the file was removed and will be fetched again. If this happens again, check the disk.',
      });
    },
  };
}

/**
 * The Go binaries of one artifact share the runtime and other code, which a 128 MB window deduplicates (a fifth smaller for etcd and
 * containerd, measured). Every decoder accepts this window, and then needs at most the artifact's size in memory.
 */
function zstdFlags({ files }: LockedArtifact): string[] {
  return [`-${ZSTD_LEVEL}`, ...(Object.keys(files).length > 1 ? ['--long=27'] : [])];
}

async function zstd(
  content: Bytes,
  path: string,
  { flags, signal }: { flags: readonly string[]; signal?: AbortSignal | undefined },
): Promise<void> {
  const { execa } = await import('execa');
  // All cores; the result does not depend on their number.
  const child = execa('zstd', ['-q', '-T0', ...flags, `--stream-size=${content.size}`, '-c'], {
    stdin: 'pipe',
    stdout: { file: path },
    buffer: { stdout: false },
    ...(signal ? { cancelSignal: signal } : {}),
  });
  const [written, compressed] = await Promise.allSettled([pipeline(Readable.from(content.read()), child.stdin), child]);
  if (compressed.status === 'fulfilled' && written.status === 'fulfilled') return;
  // Prefer the reader's error, because zstd's only says that its input ended.
  if (written.status === 'rejected' && codeOf(written.reason) !== 'EPIPE' && codeOf(written.reason) !== 'ERR_STREAM_PREMATURE_CLOSE')
    throw written.reason;
  const error: unknown = compressed.status === 'rejected' ? compressed.reason : (written as PromiseRejectedResult).reason;
  if (codeOf(error) !== 'ENOENT') throw error;
  throw programMissing('zstd');
}

export function programMissing(name: 'zstd'): SlipwayError {
  return new SlipwayError(`The program ${name} is not installed on this machine`, {
    code: 'ARTIFACT_TOOL_MISSING',
    category: 'failed',
    hint: `Install ${name} (the package has the same name everywhere).`,
  });
}

async function gzip(content: Bytes, path: string, signal?: AbortSignal): Promise<void> {
  await pipeline(
    Readable.from(content.read()),
    createGzip({ level: GZIP_LEVEL }),
    await writeStream(path),
    ...(signal ? [{ signal }] : []),
  );
}

function archivePath({ directory, locked, compression, bare }: ArchiveName): string {
  const inner = bare ? '' : '.tar';
  const made = compression === 'zstd' ? `${zstdFlags(locked).join('')}${inner}.zst` : `-${GZIP_LEVEL}${inner}.gz`;
  return join(directory, 'archives', `${locked.name}-${locked.version}-${locked.arch}-${contentDigest(locked.files).slice(0, 16)}${made}`);
}
