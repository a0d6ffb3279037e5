import { randomUUID } from 'node:crypto';
import { chmod, lstat, mkdir, mkdtemp, readFile, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { sha256Of } from '../base/digest.ts';
import { codeOf, SlipwayError } from '../base/errors.ts';
import { syncDirectory, syncFile, unlessMissing } from '../base/files.ts';
import { DAY } from '../base/time.ts';
import { isDiskError, sha256OfFile, writeFileDurably } from './files.ts';
import type { Identity } from './source.ts';
import { lockedArtifactSchema } from './schema.ts';
import { parseJson } from '../base/json.ts';
import type { Artifact, LockedArtifact } from './types.ts';

/**
 * A content-addressed file store (sha256), with an index of the files of each artifact and source. Several processes may share the
 * directory, because every file is created by an atomic rename.
 */
export interface Cache {
  directory: string;
  /** The path of the file with this digest, or undefined if it is not cached. A corrupt file is removed and counts as missing. */
  find(sha256: string): Promise<string | undefined>;
  /** Moves a file from the same file system into the cache, and returns its sha256. */
  add(path: string): Promise<string>;
  /** Makes the next lookup verify the content of the file at `path` again. */
  forget(path: string): Promise<void>;
  lookUp(artifact: Artifact, identity: Identity): Promise<LockedArtifact | undefined>;
  record(locked: LockedArtifact, identity: Identity): Promise<void>;
  /** The cached entries of an artifact, from any source. */
  made(artifact: Artifact): Promise<LockedArtifact[]>;
  /** A new empty directory on the same file system. */
  temporaryDirectory(): Promise<string>;
}

/** The metadata of a file whose content was verified. Unlike mtime, ctime cannot be reset after modifying the file. */
interface Seen {
  size: string;
  mtime: string;
  ctime: string;
  inode: string;
}

const seenSchema = z.object({ size: z.string(), mtime: z.string(), ctime: z.string(), inode: z.string() });

export function openCache(directory: string): Cache {
  const blobPath = (sha256: string): string => join(directory, 'blobs', sha256.slice(0, 2), sha256);
  const indexDirectory = ({ name, version }: Omit<Artifact, 'files'>): string => join(directory, 'index', name, version);
  const indexPath = (artifact: Omit<Artifact, 'files'>, { source, recipe }: Identity): string =>
    join(indexDirectory(artifact), `${artifact.arch}-${sha256Of(`${source}\n${recipe}`).slice(0, 16)}.json`);

  return {
    directory,
    async find(sha256) {
      const path = blobPath(sha256);
      return (await hasDigest(path, sha256)) ? path : undefined;
    },
    async add(path) {
      await chmod(path, 0o555);
      await syncFile(path);
      const sha256 = await sha256OfFile(path);
      const target = blobPath(sha256);
      await mkdir(dirname(target), { recursive: true });
      await rename(path, target);
      await syncDirectory(dirname(target));
      await remember(target);
      return sha256;
    },
    async forget(path) {
      await rm(recordPath(path), { force: true });
    },
    async lookUp(artifact, identity) {
      const text = await unlessMissing(readFile(indexPath(artifact, identity), 'utf8'));
      return text === undefined ? undefined : parseJson(text, lockedArtifactSchema);
    },
    async record(locked, identity) {
      const path = indexPath(locked, identity);
      await mkdir(dirname(path), { recursive: true });
      await writeFileDurably(path, JSON.stringify(locked, undefined, 2) + '\n');
    },
    async made(artifact) {
      const names = ((await unlessMissing(readdir(indexDirectory(artifact)))) ?? []).sort();
      const own = names.filter((name) => name.startsWith(`${artifact.arch}-`) && name.endsWith('.json'));
      const texts = await Promise.all(own.map((name) => unlessMissing(readFile(join(indexDirectory(artifact), name), 'utf8'))));
      return texts.flatMap((text) => parseJson(text ?? '', lockedArtifactSchema) ?? []);
    },
    async temporaryDirectory() {
      const parent = join(directory, 'tmp');
      await mkdir(parent, { recursive: true });
      return mkdtemp(join(parent, 'work-'));
    },
  };
}

/**
 * Ensures that other users cannot write to the cache, because its files are trusted based on recorded metadata. Does nothing if the cache
 * does not exist. Throws ARTIFACT_CACHE_UNSAFE (refused).
 */
export async function secureCacheDirectory(directory: string): Promise<void> {
  const entry = await unlessMissing(lstat(directory));
  if (!entry) return;
  const ours = entry.uid === process.getuid?.();
  const why = entry.isSymbolicLink()
    ? 'it is a link'
    : !ours && entry.uid !== 0
      ? `it belongs to the user ${entry.uid}`
      : (entry.mode & (ours ? 0o002 : 0o022)) !== 0
        ? 'others can write there'
        : undefined;
  if (why !== undefined)
    throw new SlipwayError(`The cache ${directory} cannot be trusted: ${why}`, {
      code: 'ARTIFACT_CACHE_UNSAFE',
      category: 'refused',
      where: { file: directory },
      hint: 'Remove it: what is needed will be fetched again. Or point XDG_CACHE_HOME at a directory of your own.',
    });
  if (ours && (entry.mode & 0o077) !== 0)
    await chmod(directory, 0o700).catch((error: unknown) => {
      // On a read-only mount, it is enough that other users have no write permission.
      if (codeOf(error) !== 'EROFS' || (entry.mode & 0o020) !== 0) throw error;
    });
}

/** Creates the cache directory if necessary, and applies `secureCacheDirectory`. */
export async function makeCache(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await secureCacheDirectory(directory);
}

/** Whether the file has this digest. It is read only if its metadata has changed since it was verified. A corrupt file is removed. */
export async function hasDigest(path: string, sha256: string): Promise<boolean> {
  const now = await seenNow(path);
  if (!now) return false;
  // A damaged record counts as missing, because it can be recreated.
  const before = parseJson((await unlessMissing(readFile(recordPath(path), 'utf8'))) ?? '', seenSchema);
  if (before && same(before, now)) return true;
  if ((await sha256OfFile(path)) === sha256) {
    await remember(path);
    return true;
  }
  // Another process may have put a good file there meanwhile.
  const still = await seenNow(path);
  if (still?.inode === now.inode) await removeFile(path);
  return false;
}

/** Whether a file outside the cache is unchanged since `recordVerifiedFile` was called with the same record. */
export async function isUnchangedSinceVerified(path: string, record: string): Promise<boolean> {
  const now = await seenNow(path);
  const before = parseJson((await unlessMissing(readFile(record, 'utf8'))) ?? '', seenSchema);
  return now !== undefined && before !== undefined && same(before, now);
}

/** Records a verified file's metadata. This is only an optimization, so a full or read-only cache is not an error. */
export async function recordVerifiedFile(path: string, record: string): Promise<void> {
  const seen = await seenNow(path);
  if (!seen) return;
  const temporary = `${record}.${randomUUID()}`;
  try {
    await mkdir(dirname(record), { recursive: true });
    await writeFile(temporary, JSON.stringify(seen));
    await rename(temporary, record);
  } catch (error) {
    // Node.js may report ENOENT for a directory that cannot be created.
    if (!isDiskError(error) && codeOf(error) !== 'ENOENT') throw error;
    await rm(temporary, { force: true }).catch(() => undefined);
  }
}

/** Records that a cached file matches its expected digest. */
export async function remember(path: string): Promise<void> {
  await recordVerifiedFile(path, recordPath(path));
}

async function removeFile(path: string): Promise<void> {
  await rm(path, { force: true });
  await rm(recordPath(path), { force: true });
}

/** Removes work directories that no process has touched for a day; returns their number. */
export async function sweep(directory: string, now: number): Promise<number> {
  const parent = join(directory, 'tmp');
  let removed = 0;
  for (const name of (await unlessMissing(readdir(parent))) ?? []) {
    const { mtimeMs } = (await unlessMissing(stat(join(parent, name)))) ?? { mtimeMs: now };
    if (now - mtimeMs < DAY) continue;
    await rm(join(parent, name), { recursive: true, force: true });
    removed++;
  }
  return removed;
}

function recordPath(path: string): string {
  return `${path}.seen`;
}

async function seenNow(path: string): Promise<Seen | undefined> {
  const stats = await unlessMissing(stat(path, { bigint: true }));
  return stats && { size: `${stats.size}`, mtime: `${stats.mtimeNs}`, ctime: `${stats.ctimeNs}`, inode: `${stats.ino}` };
}

function same(a: Seen, b: Seen): boolean {
  return a.size === b.size && a.mtime === b.mtime && a.ctime === b.ctime && a.inode === b.inode;
}
