import { resolve } from 'node:path';
import semver from 'semver';
import { clusterVersions, kubernetesVersions, supportedRange } from '../../artifacts/catalogue.ts';
import { readLock } from '../../artifacts/lock-file.ts';
import type { Artefact, Lock } from '../../artifacts/types.ts';
import { SlipwayError } from '../../base/errors.ts';
import { list } from '../../base/words.ts';
import type { Context } from '../../phases/context/context.ts';
import { artefactsToFetch } from '../../phases/fetch-artifacts.ts';
import type { OpenCluster } from '../open/cluster.ts';
import { lockPathOf } from '../open/store.ts';

/**
 * Compares cluster.lock with what is to be installed, as far as that is here. Returns what has to be fetched before it can be compared. Throws
 * ARTIFACT_LOCK_INVALID (usage), ARTIFACT_LOCK_OUTDATED and ARTIFACT_LOCK_MISMATCH (refused).
 */
export async function compareLock(context: Context, { file, store }: Pick<OpenCluster, 'file' | 'store'>): Promise<Artefact[]> {
  const [wanted, lockPath] = [artefactsToFetch(context), lockPathOf(resolve(file))];
  // An upgrade is what adds other versions to it.
  if (!context.upgrading)
    refuseOutdatedLock(await readLock(lockPath), { wanted: wanted.filter((artefact) => !isKeptEtcd(artefact, context)), lockPath });
  return store.compare(wanted);
}

/**
 * That of an upgrade which was stopped or taken back, or the patch that an earlier Slipway or a removed override installed: hosts keep it, whatever the cluster file says and so
 * `artifacts lock` would write.
 */
export function isKeptEtcd({ name, version }: Artefact, { cluster }: Pick<Context, 'cluster'>): boolean {
  if (name !== 'etcd' || version === clusterVersions(cluster).etcd) return false;
  return kubernetesVersions.some((kubernetes) => semver.satisfies(version, supportedRange('etcd', kubernetes)));
}

/** What is locked must be what is here, and for these versions. */
export const lockFits = async (context: Context, open: OpenCluster): Promise<void> => void (await compareLock(context, open));

/**
 * Refuses to fetch by a lock that was made for other versions: nobody would have said which bytes the new ones are. What it knows in no version at all,
 * such as the binaries of another role, is added to it.
 *
 * @throws SlipwayError ARTIFACT_LOCK_OUTDATED (refused).
 */
export function refuseOutdatedLock(lock: Lock, { wanted, lockPath }: { wanted: readonly Artefact[]; lockPath: string }): void {
  const others = wanted.flatMap((artefact) => {
    const known = lock.artifacts.filter(({ name, arch }) => name === artefact.name && arch === artefact.arch).map(({ version }) => version);
    return known.length === 0 || known.includes(artefact.version) ? [] : [{ ...artefact, has: known.at(-1)! }];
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
