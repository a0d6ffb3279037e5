import { valueAt } from '../config/issues.ts';
import { groupOf, identityOf, kindOf, type ManifestObject } from '../config/manifests.ts';
import type { LiveObject } from '../kube/batches.ts';
import { CRD, dataIn, isCustomResource, NAMESPACE, SYSTEM_NAMESPACES } from './data.ts';
import type { Inventory, InventoryEntry } from './inventory.ts';
import { appliedBy, namedBy, type LiveObjects } from './live.ts';
import { fieldManagerOf, type ObjectSet } from './object-set.ts';

/** What becomes of the objects that an inventory lists and its set no longer has. */
export interface Pruning {
  /** In the order of deletion. */
  deleted: readonly LiveObject[];
  /** They hold user data, and stay in the inventory so that a later --delete-data finds them. */
  kept: readonly LiveObject[];
  /** Not deleted, because the cluster or an object of an add-on depends on them. */
  needed: readonly LiveObject[];
  /** Not deleted, because this add-on did not create them. */
  unmanaged: readonly LiveObject[];
  /** Another add-on wants them now. */
  moved: readonly LiveObject[];
  /** The entries that leave the inventory. */
  dropped: readonly InventoryEntry[];
}

/** `unknown`: its API failed, so it is judged by a later run. */
type Outcome = 'deleted' | 'kept' | 'needed' | 'unmanaged' | 'moved' | 'gone' | 'unknown';

/** What all add-ons together still want. */
export interface Wanted {
  has(live: LiveObject): boolean;
  /** Whether the object belongs to the cluster itself, or deleting it would delete a wanted one. */
  needs(live: LiveObject): boolean;
}

/** `listed`: the objects of add-ons whose sources were not read. */
export function wantedBy(sets: readonly ObjectSet[], listed: readonly ManifestObject[] = []): Wanted {
  const entries = sets.flatMap((set) => set.entries);
  const objects = [...entries.map(({ object }) => object), ...listed];
  const namespaces = new Set([...SYSTEM_NAMESPACES, ...objects.map(({ namespace }) => namespace)]);
  const kinds = new Set(objects.map(kindOf));
  const needs = (live: LiveObject): boolean =>
    kindOf(live) === NAMESPACE ? namespaces.has(live.metadata.name) : kindOf(live) === CRD && kinds.has(kindDefinedBy(live));
  return { has: namedBy(objects), needs };
}

const groupDefinedBy = (crd: LiveObject): unknown => valueAt(crd, ['spec', 'group']);
const kindDefinedBy = (crd: LiveObject): string => [valueAt(crd, ['spec', 'names', 'kind']), groupDefinedBy(crd)].join('.').toLowerCase();

export interface PruningInput {
  /** Undefined: the add-on was removed. */
  set: ObjectSet | undefined;
  live: LiveObjects;
  wanted: Wanted;
  deleteData: boolean;
}

export function pruningOf(inventory: Inventory, { set, live, wanted, deleteData }: PruningInput): Pruning {
  const outcomeOf = (entry: InventoryEntry, found: LiveObject | undefined): Outcome => {
    if (found === undefined) return live.isUnknown(entry) ? 'unknown' : 'gone';
    if (wanted.has(found)) return 'moved';
    if (!isCreatedBy(inventory, found)) return 'unmanaged';
    if (wanted.needs(found) || isKeptByChart(inventory, found)) return 'needed';
    return deleteData || dataIn(found) === undefined ? 'deleted' : 'kept';
  };
  const current = new Set(set?.entries.map(({ object }) => identityOf(object)));
  const judged = inventory.entries
    .filter((entry) => !current.has(identityOf(entry)))
    .map((entry) => ({ entry, found: live.find(entry) }))
    .map((one) => ({ ...one, outcome: outcomeOf(one.entry, one.found) }))
    .sort((a, b) => rank(a.entry) - rank(b.entry) || (identityOf(a.entry) < identityOf(b.entry) ? -1 : 1));
  const objects = (wish: Outcome): LiveObject[] => [...new Set(judged.flatMap(({ outcome, found }) => (outcome === wish ? found! : [])))];
  return {
    deleted: objects('deleted'),
    kept: objects('kept'),
    needed: objects('needed'),
    unmanaged: objects('unmanaged'),
    moved: objects('moved'),
    dropped: judged.filter(({ outcome }) => outcome !== 'kept' && outcome !== 'unknown').map(({ entry }) => entry),
  };
}

/** The object itself must confirm what the inventory says. */
export function isCreatedBy(inventory: Inventory, live: LiveObject): boolean {
  const { labels, annotations } = live.metadata;
  const release = annotations?.['meta.helm.sh/release-name'];
  if (inventory.source === 'chart')
    return release === inventory.addon && annotations?.['meta.helm.sh/release-namespace'] === inventory.namespace;
  if (inventory.source !== 'built-in' && labels?.['app.kubernetes.io/managed-by'] === 'slipway') return false;
  return appliedBy(live, fieldManagerOf(inventory)) !== undefined;
}

/** Objects with user data get this annotation from Slipway too, so for them it says nothing. */
const isKeptByChart = ({ source }: Inventory, live: LiveObject): boolean =>
  source === 'chart' && live.metadata.annotations?.['helm.sh/resource-policy'] === 'keep' && dataIn(live) === undefined;

/** Objects that contain others are deleted last. */
const rank = (object: ManifestObject): number => [NAMESPACE, CRD].indexOf(kindOf(object));

/**
 * Custom resources that must be gone before the operator that removes their finalizers: all of them if `operatorsLeave`, or else those that
 * are deleted together with a CRD of their group.
 */
export function beforeOperators(deleted: readonly LiveObject[], operatorsLeave: boolean): LiveObject[] {
  if (operatorsLeave) return deleted.filter(isCustomResource);
  const groups = new Set(deleted.filter((live) => kindOf(live) === CRD).map(groupDefinedBy));
  return deleted.filter(({ apiVersion }) => groups.has(groupOf(apiVersion)));
}
