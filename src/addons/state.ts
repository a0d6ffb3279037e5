import * as z from 'zod';
import { identityOf } from '../config/manifests.ts';
import { isKubeError } from '../kube/errors.ts';
import { resources } from '../kube/resources.ts';
import type { ReleaseId } from './charts/chart.ts';
import { readRelease, type Release } from './charts/history.ts';
import { INVENTORY_NAMESPACE, readInventories, uniqueEntries, type Inventory } from './inventory.ts';
import { liveObjects, NO_OBJECTS, type LiveObjects } from './live.ts';
import type { ClusterApi, ObjectSet } from './object-set.ts';
import { releaseEntries, type UserAddon } from './user-addon.ts';

/** The add-ons as the cluster has them. The maps are keyed by the names of object sets. */
export interface AddonState {
  /** `unavailable`: there is no API yet, or it failed. `undecryptable`: its ConfigMaps were encrypted with another key. Both leave the rest empty. */
  api: 'available' | 'unavailable' | 'undecryptable';
  inventories: ReadonlyMap<string, Inventory>;
  releases: ReadonlyMap<string, Release>;
  live: LiveObjects;
}

export const UNAVAILABLE: AddonState = { api: 'unavailable', inventories: new Map(), releases: new Map(), live: NO_OBJECTS };

/** A built-in set by its name, enabled or not. */
export type TemplateSets = (name: string) => ObjectSet | undefined;

/** All inventories. A legacy one of a built-in set lists no objects, and gets those of its template. */
export async function readCompleted({ kube }: ClusterApi, templateSet: TemplateSets): Promise<Inventory[]> {
  return [...(await readInventories(kube)).values()].flatMap((inventory) => {
    if (inventory.source !== 'built-in' || inventory.stored.shards > 0) return inventory;
    const set = templateSet(inventory.name);
    return set === undefined ? [] : { ...inventory, addon: set.addon, entries: set.entries.map(({ object }) => object) };
  });
}

export interface StateQuery {
  /** Of the enabled built-in add-ons. */
  builtIn: readonly ObjectSet[];
  templateSet: TemplateSets;
  /** Undefined: the user's add-ons are left alone. */
  user: readonly UserAddon[] | undefined;
}

/** Reads the inventories and the wanted objects side by side, and then those that are only listed. */
export async function readAddonState(api: ClusterApi, { builtIn, templateSet, user }: StateQuery): Promise<AddonState> {
  try {
    const sets = [...builtIn, ...(user ?? []).map(({ set }) => set)];
    const wanted = uniqueEntries(sets.flatMap(({ entries }) => entries.map(({ object }) => object)));
    const [stored, first] = await Promise.all([readCompleted(api, templateSet), api.objects.read(wanted)]);
    const releases = user === undefined ? new Map<string, Release>() : await readReleases(api, stored, user);
    const inventories = stored.map((inventory): Inventory => {
      const release = releases.get(inventory.name);
      const more = release?.managed ? releaseEntries(release.objects(), release.namespace) : [];
      return { ...inventory, entries: uniqueEntries([...more.map(({ object }) => object), ...inventory.entries]) };
    });
    const listed = inventories.flatMap(({ source, entries }) => (source === 'built-in' || user !== undefined ? entries : []));
    const isRead = new Set(wanted.map(identityOf));
    const rest = await api.objects.read(uniqueEntries(listed).filter((entry) => !isRead.has(identityOf(entry))));
    const live = liveObjects({ found: [...first.found, ...rest.found], unknown: [...first.unknown, ...rest.unknown] });
    return { api: 'available', inventories: new Map(inventories.map((inventory) => [inventory.name, inventory])), releases, live };
  } catch (error) {
    if (!isKubeError(error)) throw error;
    return error.reason !== undefined && (await isUndecryptable(api)) ? { ...UNAVAILABLE, api: 'undecryptable' } : UNAVAILABLE;
  }
}

export const releaseOf = ({ source, addon, namespace }: Inventory): ReleaseId | undefined =>
  source === 'chart' && namespace !== undefined ? { name: addon, namespace } : undefined;

/** The releases of the charts that are wanted or have an inventory. */
export async function readReleases(
  { kube }: ClusterApi,
  inventories: readonly Inventory[],
  user: readonly UserAddon[],
): Promise<Map<string, Release>> {
  const ids = new Map([
    ...inventories.map((inventory) => [inventory.name, releaseOf(inventory)] as const),
    ...user.map(({ set, chart }) => [set.name, chart] as const),
  ]);
  const releases = new Map<string, Release>();
  for (const [name, id] of ids) {
    const release = id && (await readRelease(kube, id));
    if (release) releases.set(name, release);
  }
  return releases;
}

/** Every namespace has this ConfigMap. */
const isUndecryptable = ({ kube }: ClusterApi): Promise<boolean> =>
  kube.get({ resource: resources.configMaps, namespace: INVENTORY_NAMESPACE, name: 'kube-root-ca.crt' }, z.unknown()).then(
    () => false,
    (error: unknown) => isKubeError(error) && error.reason === 'InternalError',
  );
