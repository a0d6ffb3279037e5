import { readContents, requireInBundle, verifyOnce, type Bundle } from '../../artifacts/bundle.ts';
import { defaultCacheDirectory } from '../../artifacts/directories.ts';
import { checkAgainstLock, lockPathOf, readLock, requireLocked } from '../../artifacts/lock-file.ts';
import { sourceFor, type OnWarning } from '../../artifacts/sources.ts';
import { createStore, type Store } from '../../artifacts/store.ts';
import { SlipwayError, isSlipwayError } from '../../base/errors.ts';
import type { Cluster } from '../../config/cluster.ts';

/** The operator's environment variables. */
export type Environment = Readonly<Record<string, string | undefined>>;

export interface ClusterPlace {
  /** Absolute. */
  clusterFile: string;
  env: Environment;
}

/**
 * The artifact store of a cluster file: its source, its lock and this user's cache. A bundle could have been modified in transit, so only
 * artifacts in the lock are trusted.
 */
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
    async artifacts() {
      try {
        return (await readContents(path)).artifacts;
      } catch (error) {
        if (isSlipwayError(error) && ['ARTIFACT_BUNDLE_MISSING', 'ARTIFACT_BUNDLE_INVALID'].includes(error.code)) return [];
        throw error;
      }
    },
  };
}

/** SLIPWAY_ARTIFACTS_SOURCE lets a CI job without access to the release sites choose the source once for all its cluster files. */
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
