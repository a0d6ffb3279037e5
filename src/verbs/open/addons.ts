import { chartSet, kustomizationSet, manifestsSet, refuseSharedObjects, type UserAddon } from '../../addons/user-addon.ts';
import type { SourceTools } from '../../addons/charts/tools.ts';
import { parseManifests } from '../../config/manifests.ts';
import type { LoadedCluster } from '../../config/parse.ts';
import { readManifests } from './manifests.ts';

/**
 * Reads and renders spec.addons.manifests, kustomize and charts. Connects to no host. Throws as `readManifests`, `buildKustomization` and
 * `loadChart`, and MANIFEST_INVALID (usage) for an object that two add-ons define.
 */
export async function readUserAddons(loaded: Pick<LoadedCluster, 'cluster' | 'locate'>, tools: SourceTools): Promise<UserAddon[]> {
  const { addons, rollout } = loaded.cluster;
  const all: UserAddon[] = [];
  if (addons.manifests.length > 0)
    all.push({ set: manifestsSet(await readManifests(loaded)), dependsOn: [], timeoutSeconds: rollout.timeoutSeconds });
  for (const config of addons.kustomize) {
    const { buildKustomization } = await import('../../addons/kustomize.ts');
    const set = kustomizationSet(config.name, parseManifests([await buildKustomization(config, tools)]));
    all.push({ set, dependsOn: config.dependsOn, timeoutSeconds: config.timeoutSeconds });
  }
  for (const config of addons.charts) {
    const { loadChart } = await import('../../addons/charts/load.ts');
    const chart = await loadChart(config, tools);
    all.push({ set: chartSet(chart), dependsOn: config.dependsOn, timeoutSeconds: config.timeoutSeconds, chart });
  }
  refuseSharedObjects(all.map(({ set }) => set));
  return all;
}
