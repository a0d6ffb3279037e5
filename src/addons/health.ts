import { groupBy } from '../base/group.ts';
import { count } from '../base/words.ts';
import { NOT_TESTED, type ReadyRule } from '../config/chart-catalog/entry.ts';
import type { Cluster } from '../config/cluster.ts';
import { isEnabled } from './addon.ts';
import { catalog } from './catalog/index.ts';
import { isJob } from './changes.ts';
import { hasRule, readinessBy } from './charts/catalog.ts';
import type { Release } from './charts/history.ts';
import { unreadyHint, unreadyText, type UnreadyObject } from './failures.ts';
import type { Inventory, InventoryEntry } from './inventory.ts';
import { readLive, type LiveObjects } from './live.ts';
import { MANIFESTS, type ClusterApi, type SourceKind } from './object-set.ts';
import { hasReadiness, readinessOf } from './readiness.ts';
import { readCompleted, readReleases, type TemplateSets } from './state.ts';

/** One add-on in `slipway status` and `slipway addons list`. */
export interface AddonHealth {
  name: string;
  source: SourceKind;
  /** `failed`: it works, but its last change did not complete. `removed`: it has left the cluster file, and the cluster still has objects of it. */
  state: 'healthy' | 'unhealthy' | 'failed' | 'not-installed' | 'removed';
  /** How many objects its inventory lists. */
  objects: number;
  /** Of an installed chart: `NAME VERSION`. */
  chart?: string;
  /** For a chart from the catalog: its field in spec.addons, and how far it is tested. */
  catalog?: string;
  note?: string;
  /** What is wrong, and what to do about it. */
  problem?: string;
  next?: string;
}

type Named = Pick<AddonHealth, 'name' | 'source' | 'catalog' | 'note'>;

function namedIn(cluster: Cluster): Named[] {
  const { manifests, kustomize, charts } = cluster.addons;
  return [
    ...catalog.filter((addon) => !addon.essential && isEnabled(addon, cluster)).map(({ name }): Named => ({ name, source: 'built-in' })),
    ...(manifests.length === 0 ? [] : [{ name: MANIFESTS, source: 'manifests' } as const]),
    ...kustomize.map(({ name }): Named => ({ name, source: 'kustomize' })),
    ...charts.map(({ name, catalog: origin }): Named => ({
      name,
      source: 'chart',
      ...(origin && { catalog: origin.field, note: NOT_TESTED }),
    })),
  ];
}

/** The rules for the custom resources of a chart from the catalog. */
const rulesOf = ({ addons }: Cluster, addon: string): readonly ReadyRule[] =>
  addons.charts.find(({ name }) => name === addon)?.catalog?.ready ?? [];

const withReadiness = ({ entries }: Inventory, rules: readonly ReadyRule[]): InventoryEntry[] =>
  entries.filter((entry) => hasReadiness(entry) || hasRule(rules, entry));

/** The health of every add-on, from the cluster alone: none of the user's sources is read. Throws as Kube does. */
export async function readHealth(api: ClusterApi, cluster: Cluster, templateSet: TemplateSets): Promise<AddonHealth[]> {
  const inventories = await readCompleted(api, templateSet);
  const [releases, live] = await Promise.all([
    readReleases(api, inventories, []),
    readLive(
      api.objects,
      inventories.flatMap((inventory) => withReadiness(inventory, rulesOf(cluster, inventory.addon))),
    ),
  ]);
  const keyOf = ({ name, source }: Named): string => `${source} ${name}`;
  const byAddon = groupBy(inventories, ({ addon, source }) => keyOf({ name: addon, source }));
  const named = namedIn(cluster);
  const wanted = named.map((addon) =>
    healthOf(addon, byAddon.get(keyOf(addon)) ?? [], { live, releases, rules: rulesOf(cluster, addon.name) }),
  );
  const unlisted = catalog.filter(({ essential, staysWhenDisabled }) => essential || staysWhenDisabled);
  const known = new Set([...named.map(keyOf), ...unlisted.map(({ name }) => keyOf({ name, source: 'built-in' }))]);
  const removed = [...byAddon].flatMap(([key, own]): AddonHealth | [] => {
    if (known.has(key)) return [];
    const objects = objectsIn(own);
    const problem = `it is no longer in the cluster file, and has ${count(objects, 'object')} left`;
    return { name: own[0]!.addon, source: own[0]!.source, state: 'removed', objects, problem, next: 'slipway plan shows what is pruned' };
  });
  return [...wanted, ...removed];
}

const objectsIn = (inventories: readonly Inventory[]): number => inventories.reduce((sum, { entries }) => sum + entries.length, 0);

function healthOf(
  addon: Named,
  inventories: readonly Inventory[],
  found: { live: LiveObjects; releases: ReadonlyMap<string, Release>; rules: readonly ReadyRule[] },
): AddonHealth {
  if (inventories.length === 0) return { ...addon, state: 'not-installed', objects: 0, next: 'slipway apply' };
  const release = inventories.map(({ name }) => found.releases.get(name)).find((one) => one !== undefined);
  const base = { ...addon, objects: objectsIn(inventories), ...(release && { chart: `${release.chart.name} ${release.chart.version}` }) };
  const ready = (addon.source === 'built-in' && catalog.find(({ name }) => name === addon.name)?.ready) || readinessOf;
  const unready = inventories.flatMap((inventory) =>
    withReadiness(inventory, found.rules).flatMap((object): UnreadyObject | [] => {
      const live = found.live.find(object);
      // A Job may have expired, and a failed change lists objects that were rolled back or never created.
      if (live === undefined) return isJob({ object }) || inventory.pending ? [] : { object, why: 'it is missing' };
      const why = ready(live) ?? readinessBy(found.rules)(live);
      return why === undefined || (isJob({ object }) && !why.failed) ? [] : { object, ...why };
    }),
  );
  const [first] = unready;
  if (first !== undefined) {
    const problem = `${unreadyText(first)}${unready.length > 1 ? ` (and ${unready.length - 1} more)` : ''}`;
    return { ...base, state: 'unhealthy', problem, next: found.live.find(first.object) ? unreadyHint(first) : 'slipway repair' };
  }
  const isUnreleased = addon.source === 'chart' && release?.status !== 'deployed';
  if (!isUnreleased && !inventories.some(({ pending }) => pending)) return { ...base, state: 'healthy' };
  return { ...base, state: 'failed', problem: 'its last change failed or was interrupted', next: 'slipway apply' };
}
