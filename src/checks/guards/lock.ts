import { resolve } from 'node:path';
import semver from 'semver';
import { clusterVersions, kubernetesVersions, supportedRange } from '../../artifacts/catalog.ts';
import { lockPathOf, readLock } from '../../artifacts/lock-file.ts';
import type { Artifact, Lock } from '../../artifacts/types.ts';
import { SlipwayError } from '../../base/errors.ts';
import { list } from '../../base/words.ts';
import type { Context } from '../../phases/context/context.ts';
import { upgradeOf } from '../../phases/context/intent.ts';
import { artifactsToFetch } from '../../phases/fetch-artifacts.ts';
import type { CheckTools } from '../tools.ts';

/**
 * Compares cluster.lock with the required artifacts that are already cached, and returns those that must be downloaded first. Throws
 * ARTIFACT_LOCK_INVALID (usage), ARTIFACT_LOCK_OUTDATED and ARTIFACT_LOCK_MISMATCH (refused).
 */
export async function compareLock(context: Context, { file, store }: Pick<CheckTools, 'file' | 'store'>): Promise<Artifact[]> {
  const [wanted, lockPath] = [artifactsToFetch(context), lockPathOf(resolve(file))];
  // An upgrade is allowed to add other versions to the lock file.
  if (!upgradeOf(context))
    refuseOutdatedLock(await readLock(lockPath), { wanted: wanted.filter((artifact) => !isKeptEtcd(artifact, context)), lockPath });
  return store.compare(wanted);
}

/**
 * Whether this is an etcd version that hosts keep regardless of the cluster file and of what `artifacts lock` would write: one from an
 * interrupted or rolled-back upgrade, or a patch release installed by an earlier Slipway or a since-removed override.
 */
export function isKeptEtcd({ name, version }: Artifact, { cluster }: Pick<Context, 'cluster'>): boolean {
  if (name !== 'etcd' || version === clusterVersions(cluster).etcd) return false;
  return kubernetesVersions.some((kubernetes) => semver.satisfies(version, supportedRange('etcd', kubernetes)));
}

/** Checks that the lock file matches the cached artifacts and the required versions. */
export const checkLockFile = async (context: Context, open: CheckTools): Promise<void> => void (await compareLock(context, open));

/**
 * Refuses to download with a lock file made for other versions, because it pins no checksums for the new ones. Artifacts that it lacks in
 * every version, such as the binaries of another role, are added to it.
 *
 * @throws SlipwayError ARTIFACT_LOCK_OUTDATED (refused).
 */
export function refuseOutdatedLock(lock: Lock, { wanted, lockPath }: { wanted: readonly Artifact[]; lockPath: string }): void {
  const others = wanted.flatMap((artifact) => {
    const known = lock.artifacts.filter(({ name, arch }) => name === artifact.name && arch === artifact.arch).map(({ version }) => version);
    return known.length === 0 || known.includes(artifact.version) ? [] : [{ ...artifact, has: known.at(-1)! }];
  });
  if (others.length === 0) return;
  const some = others.slice(0, 3).map(({ name, version, has }) => `${name} ${has}, not ${version}`);
  throw new SlipwayError(
    `${lockPath} is for other versions: it has ${list(others.length > 3 ? [...some, `${others.length - 3} more`] : some)}`,
    {
      code: 'ARTIFACT_LOCK_OUTDATED',
      category: 'refused',
      where: { file: lockPath },
      hint: 'If the versions of the cluster file are right, or a newer Slipway brings others, regenerate it with `slipway artifacts lock`, and commit the result.',
    },
  );
}
