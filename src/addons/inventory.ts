import * as z from 'zod';
import { sha256Of } from '../base/digest.ts';
import { groupBy } from '../base/group.ts';
import { parseJson } from '../base/json.ts';
import { identityOf, type ManifestObject } from '../config/manifests.ts';
import { LEGACY_DIGESTS, LEGACY_MANIFESTS, migrateInventoryLine } from '../formats/legacy-inventories.ts';
import type { Kube } from '../kube/client.ts';
import { unlessMissing } from '../kube/errors.ts';
import { resources } from '../kube/resources.ts';
import { MANIFESTS, SOURCES, type ClusterApi, type ObjectSet } from './object-set.ts';

export interface InventoryEntry extends ManifestObject {
  /** For a Job: the digest of the definition that has run. */
  ran?: string;
}

/** What the cluster remembers of one object set. An object is listed before it is created, and until it has been deleted. */
export interface Inventory extends Pick<ObjectSet, 'name' | 'addon' | 'source'> {
  /** The set's digest at the last successful apply; empty if there was none. */
  digest: string;
  /** A later apply failed or was interrupted. */
  pending: boolean;
  /** Untrusted: writing a ConfigMap in kube-system must not be enough to have an object deleted. */
  entries: readonly InventoryEntry[];
  /** For a chart: the namespace of its release. */
  namespace?: string | undefined;
  /** For a chart from the catalog: its field in spec.addons. */
  catalog?: string | undefined;
  /** The ConfigMaps that hold it now. */
  stored: { shards: number; legacy: boolean };
}

export const INVENTORY_NAMESPACE = 'kube-system';
export const INVENTORY_PREFIX = 'slipway-addon-';
const MANAGED = { 'app.kubernetes.io/managed-by': 'slipway' };
const FIELD_MANAGER = 'slipway-inventory';

/** Entries with the longest names still fit into the 1 MiB of a ConfigMap. */
const SHARD_ENTRIES = 1000;
const MAX_SHARDS = 1024;

const entrySchema = z.strictObject({
  apiVersion: z.string().regex(/^([a-z0-9][a-z0-9.-]*\/)?[a-z0-9]+$/),
  kind: z.string().regex(/^[A-Za-z][A-Za-z0-9]*$/),
  namespace: z
    .string()
    .regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/)
    .exactOptional(),
  // Some kinds allow more than DNS names, such as system:node.
  name: z.string().regex(/^[^\s/%\p{C}]{1,253}$/u),
  ran: z.string().exactOptional(),
});

const word = z.string().regex(/^[a-z0-9][a-z0-9.-]{0,199}$/);
const shardSchema = z.object({
  name: word,
  shard: z.coerce.number().int().min(0).max(MAX_SHARDS),
  objects: z.string().default(''),
  addon: word,
  source: z.enum(SOURCES),
  digest: z.string().default(''),
  pending: z.string().default(''),
  namespace: word.optional(),
  catalog: z.string().optional(),
});

const configMapSchema = z.object({ metadata: z.object({ name: z.string() }), data: z.record(z.string(), z.string()).default({}) });
export type StoredConfigMap = z.output<typeof configMapSchema>;

const shardName = (name: string, shard: number): string => `${INVENTORY_PREFIX}${name}${shard === 0 ? '' : `.${shard}`}`;

export const emptyInventory = ({ name, addon, source }: Pick<ObjectSet, 'name' | 'addon' | 'source'>): Inventory => ({
  ...{ name, addon, source, digest: '', pending: false, entries: [] },
  stored: { shards: 0, legacy: false },
});

/** Each object once; a later entry replaces an earlier one. */
export const uniqueEntries = (entries: readonly InventoryEntry[]): InventoryEntry[] => [
  ...new Map(entries.map((entry) => [identityOf(entry), entry])).values(),
];

/** All inventories by name, in one request. */
export async function readInventories(kube: Kube): Promise<Map<string, Inventory>> {
  const labelSelector = Object.entries(MANAGED)[0]!.join('=');
  return inventoriesIn(await kube.list(resources.configMaps, configMapSchema, { namespace: INVENTORY_NAMESPACE, labelSelector }));
}

export function inventoriesIn(configMaps: readonly StoredConfigMap[]): Map<string, Inventory> {
  const inventories = new Map(legacyInventories(configMaps).map((inventory) => [inventory.name, inventory]));
  const shards = configMaps.flatMap(({ metadata, data }) => {
    const shard = shardSchema.safeParse(data).data;
    return shard && metadata.name === shardName(shard.name, shard.shard) ? [shard] : [];
  });
  for (const [name, own] of groupBy(shards, (shard) => shard.name)) {
    const sorted = own.toSorted((a, b) => a.shard - b.shard);
    const { addon, source, digest, pending, namespace, catalog } = sorted[0]!;
    const legacy = inventories.get(name);
    const entries = sorted.flatMap(({ objects }) => objects.split('\n').flatMap((line) => parseJson(line, entrySchema) ?? []));
    inventories.set(name, {
      ...{ name, addon, source, digest, namespace, pending: pending !== '' },
      ...(catalog !== undefined && { catalog }),
      entries: uniqueEntries([...(legacy?.entries ?? []), ...entries]),
      stored: { shards: sorted.at(-1)!.shard + 1, legacy: legacy !== undefined },
    });
  }
  return inventories;
}

function legacyInventories(configMaps: readonly StoredConfigMap[]): Inventory[] {
  const dataOf = (name: string): Record<string, string> | undefined => configMaps.find(({ metadata }) => metadata.name === name)?.data;
  const legacy = (name: string, source: Inventory['source'], digest: string): Inventory => ({
    ...emptyInventory({ name, addon: name, source }),
    ...{ digest, pending: digest === '', stored: { shards: 0, legacy: true } },
  });
  const builtIn = Object.entries(dataOf(LEGACY_DIGESTS) ?? {}).map(([name, digest]) => legacy(name, 'built-in', digest));
  const manifests = dataOf(LEGACY_MANIFESTS);
  if (manifests === undefined) return builtIn;
  const { digest = '', objects = '' } = manifests;
  const entries = objects.split('\n').flatMap((line) => entrySchema.safeParse(migrateInventoryLine(line)).data ?? []);
  return [...builtIn, { ...legacy(MANIFESTS, 'manifests', digest), entries: uniqueEntries(entries) }];
}

/**
 * The ConfigMaps of an inventory, in the order in which they are written. The number of shards only doubles, so an entry moves only to a new shard. New
 * shards are written first, and the first shard, whose digest counts, last: an interrupted write loses nothing.
 */
export function configMapsOf({ name, addon, source, digest, pending, namespace, catalog, entries, stored }: Inventory): StoredConfigMap[] {
  const shards = 2 ** Math.ceil(Math.log2(Math.max(1, stored.shards, entries.length / SHARD_ENTRIES)));
  const byShard = groupBy(entries, (entry) => (shards === 1 ? 0 : parseInt(sha256Of(identityOf(entry)).slice(0, 6), 16) % shards));
  return Array.from({ length: shards }, (_, shard) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: shardName(name, shard), namespace: INVENTORY_NAMESPACE, labels: MANAGED },
    data: {
      ...{ name, addon, source, shard: String(shard) },
      ...(shard === 0 ? { digest, pending: pending ? 'true' : '', ...(namespace === undefined ? {} : { namespace }) } : {}),
      ...(shard === 0 && catalog !== undefined && { catalog }),
      objects: (byShard.get(shard) ?? []).map((entry) => `${JSON.stringify(entry)}\n`).join(''),
    },
  })).toReversed();
}

/** Returns the inventory as it is stored afterwards. */
export async function writeInventory(api: ClusterApi, inventory: Inventory): Promise<Inventory> {
  const configMaps = configMapsOf(inventory);
  // kubectl continues after a failed object, and the order must hold.
  for (const configMap of configMaps) await api.objects.apply([configMap], FIELD_MANAGER);
  await deleteLegacy(api, inventory);
  return { ...inventory, stored: { shards: configMaps.length, legacy: false } };
}

export async function deleteInventory(api: ClusterApi, inventory: Inventory): Promise<void> {
  await deleteLegacy(api, inventory);
  const names = Array.from({ length: inventory.stored.shards }, (_, shard) => shardName(inventory.name, shard)).toReversed();
  await api.objects.delete(names.map((name) => ({ apiVersion: 'v1', kind: 'ConfigMap', namespace: INVENTORY_NAMESPACE, name })));
}

async function deleteLegacy({ kube }: ClusterApi, { name, source, stored }: Inventory): Promise<void> {
  if (!stored.legacy) return;
  const place = { resource: resources.configMaps, namespace: INVENTORY_NAMESPACE };
  if (source === 'built-in') await unlessMissing(kube.patch({ ...place, name: LEGACY_DIGESTS }, { data: { [name]: null } }));
  else await kube.delete({ ...place, name: LEGACY_MANIFESTS });
}
