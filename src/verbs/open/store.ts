import { dirname, join } from 'node:path';
import { readContents, requireInBundle, verifyOnce, type Contents } from '../../artifacts/bundle.ts';
import type { ReadOptions } from '../../artifacts/bundle-file.ts';
import { defaultCacheDirectory } from '../../artifacts/directories.ts';
import { checkAgainstLock, readLock, requireLocked } from '../../artifacts/lock-file.ts';
import { sourceFor, type OnWarning } from '../../artifacts/sources.ts';
import { createStore, type Store } from '../../artifacts/store.ts';
import type { Artefact, LockedArtefact } from '../../artifacts/types.ts';
import { SlipwayError, isSlipwayError } from '../../base/errors.ts';
import type { Cluster } from '../../config/cluster.ts';

/** Environment variables, as the operator has them. */
export type Environment = Readonly<Record<string, string | undefined>>;

export interface ClusterPlace {
  /** Absolute. */
  clusterFile: string;
  env: Environment;
}

/** `cluster.lock` beside the cluster file. */
export function lockPathOf(clusterFile: string): string {
  return join(dirname(clusterFile), 'cluster.lock');
}

/** The artefacts of a cluster file: its source, its lock, this user's cache. Whoever carried a bundle could have changed it: only the lock vouches for it. */
export function storeFor(
  cluster: Pick<Cluster, 'artifacts'>,
  { clusterFile, env, secrets, onWarning }: ClusterPlace & { secrets?: Environment | undefined; onWarning?: OnWarning },
): Store {
  return createStore({
    cacheDirectory: defaultCacheDirectory(env),
    source: sourceFor(sourceConfig(cluster, env), env, { onWarning, password: secrets?.['SLIPWAY_MIRROR_PASSWORD'] }),
    lockPath: lockPathOf(clusterFile),
    lockedOnly: bundlePathOf(cluster) !== undefined,
  });
}

/** The bundle that a cluster file takes its artefacts from. */
export interface Bundle {
  path: string;
  /** Reads every byte once, and compares with cluster.lock. Throws ARTIFACT_BUNDLE_MISSING, ARTIFACT_BUNDLE_INVALID, ARTIFACT_LOCK_MISMATCH. */
  verify(options?: ReadOptions): Promise<Contents>;
  /** Throws ARTIFACT_NOT_IN_BUNDLE and ARTIFACT_NOT_LOCKED (refused), each for all that is missing at once. */
  require(wanted: readonly Artefact[]): Promise<void>;
  /** What is in it; nothing when there is no usable bundle any more: what is installed needs it no longer. */
  artefacts(): Promise<readonly LockedArtefact[]>;
}

export function bundlePathOf({ artifacts: { source } }: Pick<Cluster, 'artifacts'>): string | undefined {
  return typeof source === 'object' && 'bundle' in source ? source.bundle : undefined;
}

export function bundleOf(cluster: Pick<Cluster, 'artifacts'>, { clusterFile, env }: ClusterPlace): Bundle | undefined {
  const path = bundlePathOf(cluster);
  if (path === undefined) return undefined;
  const cacheDirectory = defaultCacheDirectory(env);
  const lockPath = lockPathOf(clusterFile);
  return {
    path,
    async verify(options = {}) {
      const contents = await verifyOnce(path, { ...options, cacheDirectory });
      checkAgainstLock(await readLock(lockPath), contents.artifacts, lockPath);
      return contents;
    },
    async require(wanted) {
      requireInBundle(await readContents(path), wanted, path);
      requireLocked(await readLock(lockPath), wanted, lockPath);
    },
    async artefacts() {
      try {
        return (await readContents(path)).artifacts;
      } catch (error) {
        if (isSlipwayError(error) && ['ARTIFACT_BUNDLE_MISSING', 'ARTIFACT_BUNDLE_INVALID'].includes(error.code)) return [];
        throw error;
      }
    },
  };
}

/** A CI job without a way to the release sites says so once, for all its cluster files. */
function sourceConfig({ artifacts }: Pick<Cluster, 'artifacts'>, env: Environment): Cluster['artifacts'] {
  const wanted = env['SLIPWAY_ARTIFACTS_SOURCE'];
  if (wanted === undefined || wanted === '' || artifacts.source !== 'auto') return artifacts;
  if (wanted === 'go' || wanted === 'release' || wanted === 'auto') return { ...artifacts, source: wanted };
  throw new SlipwayError(`SLIPWAY_ARTIFACTS_SOURCE is ${wanted}`, {
    code: 'ENVIRONMENT_INVALID',
    category: 'usage',
    hint: 'set it to go, release or auto, or to nothing',
  });
}
