import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { LineCounter, parseDocument, stringify } from 'yaml';
import { SlipwayError, SlipwayErrors, messageOf } from '../base/errors.ts';
import { unlessMissing } from '../base/files.ts';
import { oncePerText } from '../base/once.ts';
import { andMore } from '../base/words.ts';
import { formats, refuseNewer, versionIn } from '../formats/versions.ts';
import { writeFileDurably } from './files.ts';
import { lockedIn } from './locked.ts';
import { lockSchema } from './schema.ts';
import type { Artifact, Lock, LockedArtifact } from './types.ts';

export const emptyLock: Lock = { version: 1, artifacts: [] };

/** The lock, or an empty one when there is no such file. Throws ARTIFACT_LOCK_INVALID (usage), with the line if it can be read. */
export async function readLock(path: string): Promise<Lock> {
  const text = await unlessMissing(readFile(path, 'utf8')).catch((cause: unknown) => {
    throw new SlipwayError(`${path} cannot be read: ${messageOf(cause)}`, {
      code: 'ARTIFACT_LOCK_INVALID',
      category: 'usage',
      where: { file: path },
      hint: 'Fix its read permissions, or restore it from version control.',
      cause,
    });
  });
  return text === undefined ? emptyLock : lockOf(path)(text);
}

/** Memoized, because a run reads the lock file several times and it rarely changes. */
const lockOf = oncePerText((path) => oncePerText((text) => parseLock(text, path)));

/** Throws ARTIFACT_LOCK_INVALID (usage) and ARTIFACT_LOCK_TOO_NEW (refused); `file` is named in the error. */
export function parseLock(text: string, file: string): Lock {
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter });
  const invalid = (message: string, offset: number): SlipwayError => {
    const { line, col } = lineCounter.linePos(offset);
    return new SlipwayError(`${file} is not a lock file: ${message}`, {
      code: 'ARTIFACT_LOCK_INVALID',
      category: 'usage',
      where: { file, line, column: col },
      hint: 'Restore it from version control, or delete it and recreate it with `slipway artifacts lock`.',
    });
  };
  const [problem] = document.errors;
  if (problem) throw invalid(problem.message.split('\n')[0]!, problem.pos[0]);

  const value: unknown = document.toJS();
  refuseNewer(formats.lock, versionIn(value), { file });
  const { data, error } = lockSchema.safeParse(value);
  if (data) return data;
  const issue = error.issues[0]!;
  const path = issue.path.filter((key) => typeof key !== 'symbol');
  const node = document.getIn(path, true) as { range?: [number, number, number] } | undefined;
  throw invalid(`${path.join('.') || 'document'}: ${issue.message}`, node?.range?.[0] ?? 0);
}

/** Sorted by name, version and architecture, with sorted files and no folded lines: a change shows as the lines that changed. */
export function formatLock({ artifacts }: Lock): string {
  const sorted = [...artifacts].sort((a, b) => compare(a.name, b.name) || compare(a.version, b.version) || compare(a.arch, b.arch));
  const plain = sorted.map(({ name, version, arch, source, files }) => ({
    name,
    version,
    arch,
    source,
    files: Object.fromEntries(Object.entries(files).sort(([a], [b]) => compare(a, b))),
  }));
  return stringify({ version: 1, artifacts: plain }, { lineWidth: 0 });
}

/** Writes only when something changes; returns whether it did. Throws ARTIFACT_LOCK_UNWRITABLE (failed). */
export async function writeLock(path: string, lock: Lock): Promise<boolean> {
  const text = formatLock(lock);
  try {
    if ((await unlessMissing(readFile(path, 'utf8'))) === text) return false;
    await writeFileDurably(path, text);
    return true;
  } catch (cause) {
    throw new SlipwayError(`${path} cannot be written: ${messageOf(cause)}`, {
      code: 'ARTIFACT_LOCK_UNWRITABLE',
      category: 'failed',
      where: { file: path },
      hint: 'Free disk space or fix the write permissions, and run the same command again: what was fetched is kept.',
      cause,
    });
  }
}

/** The lock with these entries added or replaced. */
export function mergeLock(lock: Lock, entries: readonly LockedArtifact[]): Lock {
  return { version: 1, artifacts: [...lock.artifacts.filter((old) => !lockedIn({ artifacts: entries }, old)), ...entries] };
}

/** Throws ARTIFACT_NOT_LOCKED (refused), listing all artifacts that are missing from the lock file. */
export function requireLocked(lock: Lock, artifacts: readonly Omit<Artifact, 'files'>[], lockPath: string): void {
  const missing = artifacts
    .filter((artifact) => !lockedIn(lock, artifact))
    .map(({ name, version, arch }) => `${name} ${version} (${arch})`);
  if (missing.length === 0) return;
  throw new SlipwayError(`${lockPath} has no entry for ${andMore(missing, 1)}`, {
    code: 'ARTIFACT_NOT_LOCKED',
    category: 'refused',
    where: { file: lockPath },
    evidence: missing.join('\n'),
    hint: 'Use the cluster.lock that `slipway bundle create` wrote. If there is none, and you trust the source of the bundle, `slipway artifacts lock` accepts its contents.',
  });
}

/** Throws ARTIFACT_LOCK_MISMATCH (refused), listing all files whose digests differ from the lock file. */
export function checkAgainstLock(lock: Lock, fetched: readonly LockedArtifact[], lockPath: string): void {
  const errors = fetched.flatMap((got) => {
    const expected = lockedIn(lock, got);
    if (!expected) return [];
    const differences = differencesOf(expected.files, got.files);
    if (differences.length === 0) return [];
    return [
      new SlipwayError(`${got.name} ${got.version} (${got.arch}) from ${got.source} does not match ${lockPath}`, {
        code: 'ARTIFACT_LOCK_MISMATCH',
        category: 'refused',
        where: { file: lockPath },
        evidence: [`locked from ${expected.source}`, ...differences].join('\n'),
        hint:
          expected.source === got.source
            ? 'Find out why the bytes changed. If the new ones are right, run `slipway artifacts lock` and commit the result.'
            : 'Another source or tool produces different files. To accept them, run `slipway artifacts lock` and commit the result.',
      }),
    ];
  });
  if (errors.length === 1) throw errors[0];
  if (errors.length === 0) return;
  const { code, category, where, hint } = errors[0]!;
  const evidence = errors.map((error) => `${error.message}\n${error.evidence}`).join('\n');
  throw new SlipwayErrors(`${errors.length} artifacts do not match ${lockPath}`, { code, category, where, hint, evidence }, errors);
}

function differencesOf(expected: Readonly<Record<string, string>>, got: Readonly<Record<string, string>>): string[] {
  return [...new Set([...Object.keys(expected), ...Object.keys(got)])]
    .sort()
    .filter((name) => expected[name] !== got[name])
    .map((name) => `${name}: expected ${expected[name] ?? 'no such file'}, got ${got[name] ?? 'no such file'}`);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** `cluster.lock` beside the cluster file. */
export function lockPathOf(clusterFile: string): string {
  return join(dirname(clusterFile), 'cluster.lock');
}
