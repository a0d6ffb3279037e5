import pLimit from 'p-limit';
import type { SourceTools } from '../../addons/charts/tools.ts';
import type { BundlePart } from '../../artifacts/bundle.ts';
import { defaultCacheDirectory } from '../../artifacts/directories.ts';
import { platformOf } from '../../artifacts/platform.ts';
import type { OnWarning } from '../../artifacts/sources.ts';
import { createStore, type ResolveOptions } from '../../artifacts/store.ts';
import type { Cluster } from '../../config/cluster.ts';
import { lockPathOf } from '../../artifacts/lock-file.ts';
import { bundlePathOf, storeFor, type ClusterPlace, type Environment } from './store.ts';

export interface SourceToolsOptions extends ClusterPlace, ResolveOptions {
  secrets?: Environment | undefined;
  onWarning?: OnWarning;
  /** Called with each artifact that was needed, whether or not it was in the cache. */
  onResolved?(part: BundlePart): void;
}

/**
 * What `loadChart` and `buildKustomization` need; they may share it and run concurrently. With `lock: 'leave'`, for a plan, cluster.lock is
 * checked but not written. By default charts are pinned at once, and Linux programs when hosts get them. A cluster that installs from a
 * bundle takes everything from there.
 */
export function sourceToolsFor(
  cluster: Pick<Cluster, 'artifacts' | 'kubernetes'>,
  { onResolved, lock, onProgress, signal, ...place }: SourceToolsOptions,
): SourceTools {
  const cacheDirectory = defaultCacheDirectory(place.env);
  const main = storeFor(cluster, place);
  // Each call may rewrite the lock.
  const oneAtATime = pLimit(1);
  return {
    kubernetesVersion: cluster.kubernetes.version,
    platform: process,
    env: place.env,
    signal,
    fetch: (artifact, source) =>
      oneAtATime(async () => {
        const isDirect = source !== undefined && bundlePathOf(cluster) === undefined;
        const store = isDirect ? createStore({ cacheDirectory, source, lockPath: lockPathOf(place.clusterFile) }) : main;
        // The hosts may need the same helm or kubectl. Pinning it now would change the steps that deliver it, and invalidate a saved plan.
        const isForHostsToo = source === undefined && platformOf(artifact.name).os === 'linux';
        const [locked] = await store.resolve([artifact], { lock: lock ?? (isForHostsToo ? 'leave' : 'extend'), onProgress, signal });
        onResolved?.({ store, locked: locked! });
        return store.path(locked!, artifact.files[0]!);
      }),
  };
}
