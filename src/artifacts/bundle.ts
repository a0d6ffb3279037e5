import { createHash, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isCode, SlipwayError, messageOf } from '../base/errors.ts';
import { syncFile } from '../base/files.ts';
import { bundleBytes, bundleInvalid, verifyBundleFile, memberRange, readContents, type Contents, type ReadOptions } from './bundle-file.ts';
import { isUnchangedSinceVerified, makeCache, recordVerifiedFile } from './cache.ts';
import { contentDigest } from './digest.ts';
import { sha256OfFile, writeStream } from './files.ts';
import { lockedIn } from './locked.ts';
import { progressClock } from './progress.ts';
import type { FetchOptions, Source } from './source.ts';
import type { Store } from './store.ts';
import { bytesOfFile } from './tar.ts';
import type { Artifact, LockedArtifact } from './types.ts';

export type { Contents } from './bundle-file.ts';
export { readContents } from './bundle-file.ts';

export interface BundlePart {
  /** Where its archive comes from. */
  store: Pick<Store, 'archive'>;
  /** Resolved by that store. */
  locked: LockedArtifact;
}

export interface BundleRequest {
  parts: readonly BundlePart[];
  path: string;
  signal?: AbortSignal | undefined;
  /** Called for each archive that is ready, and while the file is written. */
  onArchive?: ((locked: LockedArtifact) => void) | undefined;
  onBytes?: ((done: number, total: number) => void) | undefined;
}

/** Writes all artifacts into one file for air-gapped installation. The same artifacts always give the same bytes. */
export async function writeBundle({ parts, path, signal, onArchive, onBytes }: BundleRequest): Promise<void> {
  const members = await Promise.all(
    parts.map(async ({ store, locked }) => {
      const archive = await store.archive(locked, 'zstd', { signal });
      onArchive?.(locked);
      return { name: memberOf(locked), size: archive.size, sha256: archive.sha256, content: bytesOfFile(archive.path, archive.size) };
    }),
  );
  const bundle = bundleBytes(
    parts.map(({ locked }) => locked),
    members,
  );
  const temporary = `${path}.${randomUUID()}.tmp`;
  let done = 0;
  const counted = async function* (): AsyncGenerator<Uint8Array> {
    for await (const chunk of bundle.read()) {
      yield chunk;
      onBytes?.((done += chunk.length), bundle.size);
    }
  };
  try {
    await pipeline(Readable.from(counted()), await writeStream(temporary), signal ? { signal } : {});
    await syncFile(temporary);
    await rename(temporary, path);
  } catch (error) {
    signal?.throwIfAborted();
    throw unwritable(path, error);
  } finally {
    await rm(temporary, { force: true });
  }
}

/** Verifies a whole bundle, unless this machine has already verified it and the file is unchanged. Throws like readContents. */
export async function verifyOnce(
  path: string,
  { cacheDirectory, ...options }: ReadOptions & { cacheDirectory: string },
): Promise<Contents> {
  const contents = await readContents(path);
  await makeCache(cacheDirectory);
  const record = join(cacheDirectory, 'bundles', `${contents.digest}.seen`);
  if (await isUnchangedSinceVerified(path, record)) return contents;
  await verifyBundleFile(path, options);
  await recordVerifiedFile(path, record);
  return contents;
}

/** Throws ARTIFACT_NOT_IN_BUNDLE (refused), listing all missing artifacts. */
export function requireInBundle({ artifacts }: Pick<Contents, 'artifacts'>, wanted: readonly Artifact[], path: string): void {
  const missing = wanted.filter((artifact) => !lockedIn({ artifacts }, artifact));
  if (missing.length === 0) return;
  const words = ({ name, version, arch }: Omit<Artifact, 'files'>): string => `${name} ${version} ${arch}`;
  const architectures = new Set(artifacts.map(({ arch }) => arch));
  const foreign = [...new Set(missing.map(({ arch }) => arch))].filter((arch) => arch !== 'all' && !architectures.has(arch));
  const what =
    foreign.length > 0
      ? `has nothing for ${foreign.join(' and ')}`
      : missing.length === 1
        ? `has no ${words(missing[0]!)}`
        : `lacks ${missing.length} artifacts`;
  throw new SlipwayError(`${path} ${what}`, {
    code: 'ARTIFACT_NOT_IN_BUNDLE',
    category: 'refused',
    where: { file: path },
    hint: 'Recreate the bundle with `slipway bundle create`, for this Kubernetes version and these architectures.',
    evidence: `It lacks:\n${missing.map(words).join('\n')}\nIt has:\n${artifacts.map(words).join('\n')}`,
  });
}

/** The artifacts of a bundle file, checked against the digests in it. */
export function bundleSource(path: string): Source {
  let contents: Promise<Contents> | undefined;
  const entryOf = async (artifact: Artifact): Promise<LockedArtifact> => {
    const { artifacts } = await (contents ??= readContents(path));
    requireInBundle({ artifacts }, [artifact], path);
    return lockedIn({ artifacts }, artifact)!;
  };
  return {
    async identify({ artifact }) {
      const { source, files } = await entryOf(artifact);
      return { source, recipe: `bundle ${contentDigest(files)}` };
    },
    async fetch(wanted, options) {
      const clock = progressClock(options, () => path);
      for (const { artifact } of wanted) {
        const entry = await entryOf(artifact);
        clock.started(artifact);
        const onBytes = (done: number, total: number): void => clock.working(artifact, { bytes: { done, total } });
        await options.deliver({ artifact, source: entry.source, files: await unpack(entry, path, { ...options, onBytes }) });
        clock.finished(artifact);
      }
    },
  };
}

async function unpack(
  entry: LockedArtifact,
  path: string,
  { directory, signal, onBytes }: Pick<FetchOptions, 'directory' | 'signal'> & Required<Pick<ReadOptions, 'onBytes'>>,
): Promise<Record<string, string>> {
  const { name, start, end, size, sha256 } = await memberRange(path, memberOf(entry));
  const place = join(directory, name.replace(/\.tar\.zst$/, ''));
  await mkdir(place);
  const hash = createHash('sha256');
  let done = 0;
  const archive = async function* (): AsyncGenerator<Uint8Array> {
    for await (const chunk of createReadStream(path, { start, end: end - 1, highWaterMark: 1 << 20 })) {
      hash.update(chunk as Buffer);
      onBytes?.((done += (chunk as Buffer).length), size);
      yield chunk as Buffer;
    }
  };
  const members = Object.fromEntries(Object.keys(entry.files).map((file) => [file, file]));
  const { isLocalFailure, unpack: unpackTar } = await import('./unpack.ts');
  let files: Record<string, string>;
  try {
    files = await unpackTar(archive(), { compression: 'zstd', directory: place, members, signal });
  } catch (error) {
    signal?.throwIfAborted();
    throw isLocalFailure(error) ? error : bundleInvalid(path, `${name}: ${messageOf(error)}`);
  }
  const got = hash.digest('hex');
  if (got !== sha256) throw bundleInvalid(path, `${name}: expected sha256 ${sha256}, got ${got}`);

  for (const [file, unpacked] of Object.entries(files)) {
    const digest = await sha256OfFile(unpacked, signal);
    if (digest !== entry.files[file]) throw bundleInvalid(path, `${file} in ${name}: expected sha256 ${entry.files[file]}, got ${digest}`);
  }
  return files;
}

function memberOf({ name, version, arch }: Pick<LockedArtifact, 'name' | 'version' | 'arch'>): string {
  return `${name}-${version}-${arch}.tar.zst`;
}

function unwritable(path: string, error: unknown): unknown {
  if (!isCode(error, 'ENOSPC', 'EDQUOT', 'EACCES', 'EPERM', 'EROFS', 'ENOENT', 'ENOTDIR', 'EISDIR')) return error;
  return new SlipwayError(`The bundle ${path} cannot be written: ${messageOf(error)}`, {
    code: 'ARTIFACT_BUNDLE_UNWRITABLE',
    category: 'failed',
    where: { file: path },
    hint: 'Free disk space or fix the write permissions, or name another file with -o.',
    cause: error,
  });
}

/** The bundle that a cluster file takes its artifacts from. */
export interface Bundle {
  path: string;
  /**
   * Verifies the bundle once and compares it with cluster.lock. Throws ARTIFACT_BUNDLE_MISSING, ARTIFACT_BUNDLE_INVALID,
   * ARTIFACT_LOCK_MISMATCH.
   */
  verify(options?: ReadOptions): Promise<Contents>;
  /** Throws ARTIFACT_NOT_IN_BUNDLE or ARTIFACT_NOT_LOCKED (refused), each listing all missing artifacts. */
  require(wanted: readonly Artifact[]): Promise<void>;
  /** The bundle's artifacts. Empty if the bundle is no longer usable, because an installed cluster does not need it. */
  artifacts(): Promise<readonly LockedArtifact[]>;
}
