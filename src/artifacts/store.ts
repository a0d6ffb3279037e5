import { rm } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { isAbort, SlipwayError, bug, isSlipwayError } from '../base/errors.ts';
import { bareFileOf, findArchive, makeArchive, type ArchiveName } from './archive.ts';
import { closeToOthers, makeCache, openCache, sweep } from './cache.ts';
import { contentDigest } from './digest.ts';
import { cacheError } from './files.ts';
import { checkAgainstLock, emptyLock, mergeLock, readLock, requireLocked, writeLock } from './lock-file.ts';
import { lockedIn } from './locked.ts';
import { withMutex } from './mutex.ts';
import type { Fetched, Identity, Source, WaitOptions, Wanted } from './source.ts';
import type { Archive, Artefact, Lock, LockedArtefact } from './types.ts';

export interface StoreOptions {
  /** See `defaultCacheDirectory`. */
  cacheDirectory: string;
  source: Source;
  /** cluster.lock; without it bytes are only checked as the source checks them. */
  lockPath?: string | undefined;
  /** Whether only what the lock knows may be fetched, because nobody else vouches for the source. */
  lockedOnly?: boolean | undefined;
}

export interface ResolveOptions extends WaitOptions {
  /**
   * `extend` (default): what the lock does not know yet is added to it, or an error where only what is locked may be fetched. `replace`: what
   * the lock says of these artefacts is written anew, whatever it said before. `leave`: as `extend`, and the lock is not written.
   */
  lock?: 'extend' | 'replace' | 'leave' | undefined;
}

export interface ArchiveOptions extends Pick<WaitOptions, 'signal'> {
  /** Without a tar where the artefact has one file; default: false. */
  bare?: boolean;
}

export interface Store {
  /** What is known of each artefact without fetching anything: from the lock, else from the cache. Same order. */
  known(artefacts: readonly Artefact[]): Promise<(LockedArtefact | undefined)[]>;
  /** What is in the cache of an artefact, whole, whichever source it came from, and without asking one; what is locked comes first. */
  here(artefact: Artefact): Promise<LockedArtefact | undefined>;
  /**
   * Compares what is locked with what the cache has; a site is asked only for what it has given against the lock before. Returns what is locked and not
   * here. Throws like `resolve`.
   */
  compare(artefacts: readonly Artefact[]): Promise<Artefact[]>;
  /**
   * Brings every artefact into the cache, verified, and returns what it consists of, in the same order. Throws ARTIFACT_LOCK_MISMATCH,
   * ARTIFACT_LOCK_INVALID, ARTIFACT_LOCK_UNWRITABLE, ARTIFACT_NOT_LOCKED, ARTIFACT_CACHE_UNUSABLE, ABORTED, and what the source throws.
   */
  resolve(artefacts: readonly Artefact[], options?: ResolveOptions): Promise<LockedArtefact[]>;
  /** Where a file of a resolved artefact is on this machine; read-only and executable. */
  path(locked: LockedArtefact, file: string): Promise<string>;
  /** The archive to send to a host: made once, then from the cache. Throws ARTIFACT_CACHE_CORRUPT, ARTIFACT_TOOL_MISSING (no zstd). */
  archive(locked: LockedArtefact, compression: Archive['compression'], options?: ArchiveOptions): Promise<Archive>;
  /** Has the archive at this path read when it is asked for next, and made anew if a disk has changed it behind its size and times. */
  doubt(path: string): Promise<void>;
}

export function createStore({ cacheDirectory, source, lockPath, lockedOnly = false }: StoreOptions): Store {
  const cache = openCache(cacheDirectory);
  const making = new Map<string, Promise<Archive>>();
  // zstd uses all cores by itself, gzip one.
  const turn = { zstd: pLimit(1), gzip: pLimit(availableParallelism()) };

  const store: Store = {
    known: guarded(async (artefacts: readonly Artefact[]) => {
      const lock = await currentLock();
      return Promise.all(
        artefacts.map(async (artefact) => lockedIn(lock, artefact) ?? (await inCache({ artefact }).catch(ignoreMissingTool))),
      );
    }),

    here: guarded(async (artefact: Artefact) => {
      const locked = lockedIn(await currentLock(), artefact);
      for (const entry of [...(locked ? [locked] : []), ...(await cache.made(artefact))])
        if (hasFiles(entry, artefact) && (await isComplete(entry))) return entry;
      return undefined;
    }),

    compare: guarded(async (artefacts: readonly Artefact[]) => {
      const lock = await currentLock();
      const wanted = artefacts.map((artefact): Wanted => ({ artefact, locked: lockedIn(lock, artefact) })).filter(({ locked }) => locked);
      const found = await lookFor(wanted);
      if (lockPath) checkAgainstLock(lock, [...found.values()], lockPath);
      const missing = wanted.filter(({ artefact }) => !found.has(artefact));
      const disputed = await disputedAmong(missing);
      if (disputed.size > 0) await store.resolve([...disputed.keys()], { lock: 'leave' });
      return missing.map(({ artefact }) => artefact).filter((artefact) => !disputed.has(artefact));
    }),

    resolve: guarded(async (artefacts: readonly Artefact[], options: ResolveOptions = {}) => {
      const mode = options.lock ?? 'extend';
      const lock = mode === 'replace' ? emptyLock : await currentLock();
      const former = mode === 'replace' ? await readableLock() : emptyLock;
      if (mode !== 'replace' && lockedOnly && lockPath) requireLocked(lock, artefacts, lockPath);
      const wanted = artefacts.map((artefact): Wanted => ({
        artefact,
        locked: lockedIn(lock, artefact),
        former: lockedIn(former, artefact),
      }));

      const found = await lookFor(wanted);
      const missing = wanted.filter(({ artefact }) => !found.has(artefact));
      if (missing.length > 0)
        await fetch(missing, found, options).catch(async (error: unknown) => {
          // Where a site cannot be asked again, its last answer counts.
          if (lockPath && isSlipwayError(error) && error.code === 'ARTIFACT_SOURCE_UNREACHABLE')
            checkAgainstLock(lock, [...(await disputedAmong(missing)).values()], lockPath);
          throw error;
        });

      const result = artefacts.map((artefact) => found.get(artefact)!);
      if (lockPath) {
        checkAgainstLock(lock, result, lockPath);
        const added = result.filter((entry) => !lockedIn(lock, entry));
        // Another cluster file beside this one may want other versions.
        if (mode === 'replace') await writeLock(lockPath, mergeLock(await readableLock(), result));
        else if (mode === 'extend' && added.length > 0) await writeLock(lockPath, mergeLock(await readLock(lockPath), added));
      }
      return result.map((entry) => lockedIn(lock, entry) ?? entry);
    }),

    path: guarded((locked: LockedArtefact, file: string) => pathOf(locked, file)),

    doubt: guarded((path: string) => cache.forget(path)),

    archive: guarded(async (locked: LockedArtefact, compression: Archive['compression'], options: ArchiveOptions = {}) => {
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

  /** Those whose files are all there: as locked, else as the source would make them. */
  async function lookFor(wanted: readonly Wanted[]): Promise<Map<Artefact, LockedArtefact>> {
    const found = new Map<Artefact, LockedArtefact>();
    for (const order of wanted) {
      const { artefact, locked } = order;
      const entry =
        locked && hasFiles(locked, artefact) && (await isComplete(locked)) ? locked : await inCache(order).catch(ignoreMissingTool);
      if (entry) found.set(artefact, entry);
    }
    return found;
  }

  async function inCache(wanted: Wanted): Promise<LockedArtefact | undefined> {
    const identity = await source.identify(wanted);
    const entry = await cache.lookUp(wanted.artefact, identity);
    if (!entry || isDisputed(entry, identity, wanted)) return undefined;
    return hasFiles(entry, wanted.artefact) && (await isComplete(entry)) ? entry : undefined;
  }

  /** What sites have given last, where that is not what is locked. */
  async function disputedAmong(wanted: readonly Wanted[]): Promise<Map<Artefact, LockedArtefact>> {
    const disputed = new Map<Artefact, LockedArtefact>();
    for (const order of wanted) {
      const identity = await source.identify(order).catch(ignoreMissingTool);
      const entry = identity && (await cache.lookUp(order.artefact, identity));
      if (entry && isDisputed(entry, identity, order)) disputed.set(order.artefact, entry);
    }
    return disputed;
  }

  async function isComplete(locked: LockedArtefact): Promise<boolean> {
    const paths = await Promise.all(Object.values(locked.files).map((sha256) => cache.find(sha256)));
    return paths.every((path) => path !== undefined);
  }

  async function fetch(missing: readonly Wanted[], found: Map<Artefact, LockedArtefact>, options: WaitOptions): Promise<void> {
    const { onProgress, signal } = options;
    const onWaiting = (): void => missing.forEach(({ artefact }) => onProgress?.({ artefact, state: 'waiting' }));
    await makeCache(cacheDirectory);
    await withMutex(join(cacheDirectory, 'fetching'), { onWaiting, signal }, async () => {
      // Whoever was ahead of us may have fetched the same.
      for (const [artefact, entry] of await lookFor(missing)) found.set(artefact, entry);
      const still = missing.filter(({ artefact }) => !found.has(artefact));
      if (still.length === 0) return;
      await sweep(cacheDirectory, Date.now());
      const directory = await cache.temporaryDirectory();
      try {
        await source.fetch(still, {
          ...options,
          directory,
          partial: join(cacheDirectory, 'partial'),
          deliver: async (fetched) => {
            const order = still.find(({ artefact }) => artefact === fetched.artefact)!;
            found.set(fetched.artefact, await keep(fetched, order));
          },
        });
      } finally {
        await rm(directory, { recursive: true, force: true });
      }
    });
    const left = missing.find(({ artefact }) => !found.has(artefact));
    if (left) throw bug(`the source did not deliver ${left.artefact.name}`);
  }

  async function keep({ artefact, source: from, files }: Fetched, wanted: Wanted): Promise<LockedArtefact> {
    const { name, version, arch } = artefact;
    const digests: Record<string, string> = {};
    for (const file of [...artefact.files].sort()) digests[file] = await cache.add(files[file]!);
    const locked: LockedArtefact = { name, version, arch, source: from, files: digests };
    await cache.record(locked, await source.identify(wanted));
    return locked;
  }

  async function pathOf(locked: LockedArtefact, file: string): Promise<string> {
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
      // Which of them it is shows when each is read again.
      if (isSlipwayError(error) && error.code === 'ARTIFACT_CACHE_CORRUPT')
        for (const path of Object.values(paths)) await cache.forget(path);
      throw error;
    }
  }

  function guarded<A extends readonly unknown[], R>(body: (...args: A) => Promise<R>): (...args: A) => Promise<R> {
    return async (...args) => {
      try {
        await closeToOthers(cacheDirectory);
        return await body(...args);
      } catch (error) {
        if (isAbort(error)) throw new SlipwayError('Fetching artifacts was interrupted', { code: 'ABORTED', category: 'aborted' });
        throw cacheError(cacheDirectory, error);
      }
    };
  }
}

const excused: readonly string[] = [
  'ARTIFACT_TOOL_MISSING',
  'ARTIFACT_SOURCE_UNREACHABLE',
  'ARTIFACT_NOT_IN_BUNDLE',
  'ARTIFACT_BUNDLE_MISSING',
  'ARTIFACT_BUNDLE_INVALID',
];

/** A machine without Go or without the right bundle can still use what is locked and cached; the source says so itself when it is asked to fetch. */
function ignoreMissingTool(error: unknown): undefined {
  if (isSlipwayError(error) && excused.includes(error.code)) return undefined;
  throw error;
}

/** A site may have been mended since. Whatever else contradicts the lock would only come out the same again, a build after twenty minutes. */
function isDisputed({ files }: LockedArtefact, { unpinned }: Identity, { locked, former }: Wanted): boolean {
  const known = locked ?? former;
  return unpinned === true && known !== undefined && contentDigest(known.files) !== contentDigest(files);
}

function hasFiles(locked: LockedArtefact, { files }: Artefact): boolean {
  return files.length === Object.keys(locked.files).length && files.every((file) => file in locked.files);
}
