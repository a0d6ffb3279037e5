import { rm } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { isAbort, SlipwayError, bug, isSlipwayError } from '../base/errors.ts';
import { bareFileOf, findArchive, makeArchive, type ArchiveName } from './archive.ts';
import { secureCacheDirectory, makeCache, openCache, sweep } from './cache.ts';
import { contentDigest } from './digest.ts';
import { cacheError } from './files.ts';
import { checkAgainstLock, emptyLock, mergeLock, readLock, requireLocked, writeLock } from './lock-file.ts';
import { lockedIn } from './locked.ts';
import { withMutex } from './mutex.ts';
import type { Fetched, Identity, Source, WaitOptions, Wanted } from './source.ts';
import type { Archive, Artifact, Lock, LockedArtifact } from './types.ts';

export interface StoreOptions {
  /** See `defaultCacheDirectory`. */
  cacheDirectory: string;
  source: Source;
  /** The path of cluster.lock. Without it, only the source's own checks apply. */
  lockPath?: string | undefined;
  /** Whether only locked artifacts may be fetched, because nothing else authenticates the source. */
  lockedOnly?: boolean | undefined;
}

export interface ResolveOptions extends WaitOptions {
  /**
   * `extend` (default): new artifacts are added to the lock file, or are an error with `lockedOnly`. `replace`: the entries for these
   * artifacts are overwritten. `leave`: like `extend`, but the lock file is not written.
   */
  lock?: 'extend' | 'replace' | 'leave' | undefined;
}

export interface ArchiveOptions extends Pick<WaitOptions, 'signal'> {
  /** Omit the tar if the artifact has a single file. Default: false. */
  bare?: boolean;
}

export interface Store {
  /** Each artifact's entry from the lock file, or else from the cache, in the same order. Fetches nothing. */
  known(artifacts: readonly Artifact[]): Promise<(LockedArtifact | undefined)[]>;
  /** A complete cached copy of the artifact from any source, preferring the locked one. Contacts no source. */
  here(artifact: Artifact): Promise<LockedArtifact | undefined>;
  /**
   * Compares the lock file with the cache, and returns the locked artifacts that are not cached. Fetches only artifacts whose last download
   * did not match the lock. Throws like `resolve`.
   */
  compare(artifacts: readonly Artifact[]): Promise<Artifact[]>;
  /**
   * Fetches and verifies every artifact into the cache, and returns their entries in the same order. Throws ARTIFACT_LOCK_MISMATCH,
   * ARTIFACT_LOCK_INVALID, ARTIFACT_LOCK_UNWRITABLE, ARTIFACT_NOT_LOCKED, ARTIFACT_CACHE_UNUSABLE, ABORTED, and what the source throws.
   */
  resolve(artifacts: readonly Artifact[], options?: ResolveOptions): Promise<LockedArtifact[]>;
  /** Where a file of a resolved artifact is on this machine; read-only and executable. */
  path(locked: LockedArtifact, file: string): Promise<string>;
  /** The archive to send to a host: made once, then from the cache. Throws ARTIFACT_CACHE_CORRUPT, ARTIFACT_TOOL_MISSING (no zstd). */
  archive(locked: LockedArtifact, compression: Archive['compression'], options?: ArchiveOptions): Promise<Archive>;
  /** Makes the next request verify this archive, and recreate it if it was corrupted without a change in size or timestamps. */
  doubt(path: string): Promise<void>;
}

export function createStore({ cacheDirectory, source, lockPath, lockedOnly = false }: StoreOptions): Store {
  const cache = openCache(cacheDirectory);
  const making = new Map<string, Promise<Archive>>();
  // One zstd process uses all cores; gzip uses only one.
  const turn = { zstd: pLimit(1), gzip: pLimit(availableParallelism()) };

  const store: Store = {
    known: guarded(async (artifacts: readonly Artifact[]) => {
      const lock = await currentLock();
      return Promise.all(
        artifacts.map(async (artifact) => lockedIn(lock, artifact) ?? (await inCache({ artifact }).catch(ignoreMissingTool))),
      );
    }),

    here: guarded(async (artifact: Artifact) => {
      const locked = lockedIn(await currentLock(), artifact);
      for (const entry of [...(locked ? [locked] : []), ...(await cache.made(artifact))])
        if (hasFiles(entry, artifact) && (await isComplete(entry))) return entry;
      return undefined;
    }),

    compare: guarded(async (artifacts: readonly Artifact[]) => {
      const lock = await currentLock();
      const wanted = artifacts.map((artifact): Wanted => ({ artifact, locked: lockedIn(lock, artifact) })).filter(({ locked }) => locked);
      const found = await findCached(wanted);
      if (lockPath) checkAgainstLock(lock, [...found.values()], lockPath);
      const missing = wanted.filter(({ artifact }) => !found.has(artifact));
      const disputed = await disputedAmong(missing);
      if (disputed.size > 0) await store.resolve([...disputed.keys()], { lock: 'leave' });
      return missing.map(({ artifact }) => artifact).filter((artifact) => !disputed.has(artifact));
    }),

    resolve: guarded(async (artifacts: readonly Artifact[], options: ResolveOptions = {}) => {
      const mode = options.lock ?? 'extend';
      const lock = mode === 'replace' ? emptyLock : await currentLock();
      const former = mode === 'replace' ? await readableLock() : emptyLock;
      if (mode !== 'replace' && lockedOnly && lockPath) requireLocked(lock, artifacts, lockPath);
      const wanted = artifacts.map((artifact): Wanted => ({
        artifact,
        locked: lockedIn(lock, artifact),
        former: lockedIn(former, artifact),
      }));

      const found = await findCached(wanted);
      const missing = wanted.filter(({ artifact }) => !found.has(artifact));
      if (missing.length > 0)
        await fetch(missing, found, options).catch(async (error: unknown) => {
          // If the site is unreachable, report the mismatch in its last download.
          if (lockPath && isSlipwayError(error) && error.code === 'ARTIFACT_SOURCE_UNREACHABLE')
            checkAgainstLock(lock, [...(await disputedAmong(missing)).values()], lockPath);
          throw error;
        });

      const result = artifacts.map((artifact) => found.get(artifact)!);
      if (lockPath) {
        checkAgainstLock(lock, result, lockPath);
        const added = result.filter((entry) => !lockedIn(lock, entry));
        // Merge, because another cluster file in this directory may need other versions.
        if (mode === 'replace') await writeLock(lockPath, mergeLock(await readableLock(), result));
        else if (mode === 'extend' && added.length > 0) await writeLock(lockPath, mergeLock(await readLock(lockPath), added));
      }
      return result.map((entry) => lockedIn(lock, entry) ?? entry);
    }),

    path: guarded((locked: LockedArtifact, file: string) => pathOf(locked, file)),

    doubt: guarded((path: string) => cache.forget(path)),

    archive: guarded(async (locked: LockedArtifact, compression: Archive['compression'], options: ArchiveOptions = {}) => {
      const { signal } = options;
      const bare = options.bare === true ? bareFileOf(locked) : undefined;
      const key = JSON.stringify([locked.name, locked.version, locked.arch, locked.files, compression, bare]);
      let promise = making.get(key);
      if (!promise) {
        promise = turn[compression](() => archiveOf({ directory: cacheDirectory, locked, compression, bare }, signal)).finally(() =>
          making.delete(key),
        );
        making.set(key, promise);
      }
      return promise;
    }),
  };
  return store;

  async function currentLock(): Promise<Lock> {
    return lockPath ? readLock(lockPath) : emptyLock;
  }

  function readableLock(): Promise<Lock> {
    return currentLock().catch(() => emptyLock);
  }

  /** Finds the artifacts that are completely cached: the locked files, or else those that the source would produce. */
  async function findCached(wanted: readonly Wanted[]): Promise<Map<Artifact, LockedArtifact>> {
    const found = new Map<Artifact, LockedArtifact>();
    for (const order of wanted) {
      const { artifact, locked } = order;
      const entry =
        locked && hasFiles(locked, artifact) && (await isComplete(locked)) ? locked : await inCache(order).catch(ignoreMissingTool);
      if (entry) found.set(artifact, entry);
    }
    return found;
  }

  async function inCache(wanted: Wanted): Promise<LockedArtifact | undefined> {
    const identity = await source.identify(wanted);
    const entry = await cache.lookUp(wanted.artifact, identity);
    if (!entry || isDisputed(entry, identity, wanted)) return undefined;
    return hasFiles(entry, wanted.artifact) && (await isComplete(entry)) ? entry : undefined;
  }

  /** The last downloads of these artifacts that do not match the lock file. */
  async function disputedAmong(wanted: readonly Wanted[]): Promise<Map<Artifact, LockedArtifact>> {
    const disputed = new Map<Artifact, LockedArtifact>();
    for (const order of wanted) {
      const identity = await source.identify(order).catch(ignoreMissingTool);
      const entry = identity && (await cache.lookUp(order.artifact, identity));
      if (entry && isDisputed(entry, identity, order)) disputed.set(order.artifact, entry);
    }
    return disputed;
  }

  async function isComplete(locked: LockedArtifact): Promise<boolean> {
    const paths = await Promise.all(Object.values(locked.files).map((sha256) => cache.find(sha256)));
    return paths.every((path) => path !== undefined);
  }

  async function fetch(missing: readonly Wanted[], found: Map<Artifact, LockedArtifact>, options: WaitOptions): Promise<void> {
    const { onProgress, signal } = options;
    const onWaiting = (): void => missing.forEach(({ artifact }) => onProgress?.({ artifact, state: 'waiting' }));
    await makeCache(cacheDirectory);
    await withMutex(join(cacheDirectory, 'fetching'), { onWaiting, signal }, async () => {
      // The previous lock holder may have fetched the same artifacts.
      for (const [artifact, entry] of await findCached(missing)) found.set(artifact, entry);
      const still = missing.filter(({ artifact }) => !found.has(artifact));
      if (still.length === 0) return;
      await sweep(cacheDirectory, Date.now());
      const directory = await cache.temporaryDirectory();
      try {
        await source.fetch(still, {
          ...options,
          directory,
          partial: join(cacheDirectory, 'partial'),
          deliver: async (fetched) => {
            const order = still.find(({ artifact }) => artifact === fetched.artifact)!;
            found.set(fetched.artifact, await keep(fetched, order));
          },
        });
      } finally {
        await rm(directory, { recursive: true, force: true });
      }
    });
    const left = missing.find(({ artifact }) => !found.has(artifact));
    if (left) throw bug(`the source did not deliver ${left.artifact.name}`);
  }

  async function keep({ artifact, source: from, files }: Fetched, wanted: Wanted): Promise<LockedArtifact> {
    const { name, version, arch } = artifact;
    const digests: Record<string, string> = {};
    for (const file of [...artifact.files].sort()) digests[file] = await cache.add(files[file]!);
    const locked: LockedArtifact = { name, version, arch, source: from, files: digests };
    await cache.record(locked, await source.identify(wanted));
    return locked;
  }

  async function pathOf(locked: LockedArtifact, file: string): Promise<string> {
    const sha256 = locked.files[file];
    if (!sha256) throw bug(`${locked.name} has no file ${file}`);
    const path = await cache.find(sha256);
    if (path) return path;
    throw new SlipwayError(`${file} of ${locked.name} ${locked.version} is no longer in the cache ${cacheDirectory}`, {
      code: 'ARTIFACT_CACHE_CORRUPT',
      category: 'failed',
      hint: 'Run the same command again: what is missing will be fetched again. If this happens again, check the disk.',
    });
  }

  async function archiveOf(name: ArchiveName, signal?: AbortSignal): Promise<Archive> {
    const { locked } = name;
    const cached = await findArchive(name);
    if (cached) return cached;
    const paths: Record<string, string> = {};
    for (const file of Object.keys(locked.files)) paths[file] = await pathOf(locked, file);
    try {
      return await makeArchive({ ...name, paths, signal });
    } catch (error) {
      // Verifying each file again will identify the corrupt one.
      if (isSlipwayError(error) && error.code === 'ARTIFACT_CACHE_CORRUPT')
        for (const path of Object.values(paths)) await cache.forget(path);
      throw error;
    }
  }

  function guarded<A extends readonly unknown[], R>(body: (...args: A) => Promise<R>): (...args: A) => Promise<R> {
    return async (...args) => {
      try {
        await secureCacheDirectory(cacheDirectory);
        return await body(...args);
      } catch (error) {
        if (isAbort(error)) throw new SlipwayError('Fetching artifacts was interrupted', { code: 'ABORTED', category: 'aborted' });
        throw cacheError(cacheDirectory, error);
      }
    };
  }
}

const ignoredCodes: readonly string[] = [
  'ARTIFACT_TOOL_MISSING',
  'ARTIFACT_SOURCE_UNREACHABLE',
  'ARTIFACT_NOT_IN_BUNDLE',
  'ARTIFACT_BUNDLE_MISSING',
  'ARTIFACT_BUNDLE_INVALID',
];

/** A machine without Go or the right bundle can still use locked, cached artifacts. The source reports the problem if it has to fetch. */
function ignoreMissingTool(error: unknown): undefined {
  if (isSlipwayError(error) && ignoredCodes.includes(error.code)) return undefined;
  throw error;
}

/**
 * Whether an unpinned download contradicts the lock, and is worth retrying because the site may have been fixed. Any other source would
 * give the same result again, and a build takes twenty minutes.
 */
function isDisputed({ files }: LockedArtifact, { unpinned }: Identity, { locked, former }: Wanted): boolean {
  const known = locked ?? former;
  return unpinned === true && known !== undefined && contentDigest(known.files) !== contentDigest(files);
}

function hasFiles(locked: LockedArtifact, { files }: Artifact): boolean {
  return files.length === Object.keys(locked.files).length && files.every((file) => file in locked.files);
}
