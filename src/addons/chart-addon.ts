import { contentOf, identityOf, type ManifestObject } from '../config/manifests.ts';
import { expires } from './changes.ts';
import { allowDeleteHooks, prepareNamespace, waitForResources } from './charts/catalog.ts';
import type { LoadedChart } from './charts/chart.ts';
import { readRelease, type Release } from './charts/history.ts';
import type { RenderedObject } from './charts/objects.ts';
import { applyRelease, uninstallRelease, type KeepOptions, type ReleaseTools } from './charts/release.ts';
import { dataIn, isCustomResource } from './data.ts';
import type { Revision } from './diff.ts';
import { emptyInventory, readInventories, uniqueEntries, writeInventory, type Inventory } from './inventory.ts';
import { namedBy, readLive, type LiveObjects } from './live.ts';
import { refOf, type ObjectSet, type Session } from './object-set.ts';
import { deleteObjects, pruneSet, type PruneOptions } from './prune.ts';
import { isCreatedBy } from './pruning.ts';
import { releaseOf } from './state.ts';
import { releaseEntries } from './user-addon.ts';

// Helm installs, waits for and rolls back a chart. The engine adds its inventory, so that data and moved objects are treated as in every other add-on.

const isDeployed = (set: ObjectSet, release: Release | undefined): boolean =>
  release?.status === 'deployed' && release.digest === set.digest;

/** While a release is current, its own objects count: rendering without a cluster can give others. */
export const asReleased = (set: ObjectSet, release: Release | undefined): ObjectSet =>
  release && isDeployed(set, release) ? { ...set, entries: releaseEntries(release.objects(), release.namespace) } : set;

export interface ChartComparison {
  isApplied: boolean;
  missing: readonly ManifestObject[];
  revisions(): Revision[];
}

export function compareChart(set: ObjectSet, release: Release | undefined, live: LiveObjects): ChartComparison {
  const isApplied = isDeployed(set, release);
  const missing = isApplied ? set.entries.filter((entry) => !live.find(entry.object) && !expires(entry)) : [];
  const revisions = (): Revision[] => {
    const old = isApplied || !release ? [] : releaseEntries(release.objects(), release.namespace);
    const before = new Map(old.map((entry) => [identityOf(entry.object), contentOf(entry)]));
    return (isApplied ? missing : set.entries).map((entry) => ({ before: before.get(identityOf(entry.object)), after: contentOf(entry) }));
  };
  return { isApplied, missing: missing.map(({ object }) => object), revisions };
}

export interface ChartChange extends Pick<KeepOptions, 'deleteData'> {
  set: ObjectSet;
  chart: LoadedChart;
  /** The objects that other add-ons want. */
  others: readonly ManifestObject[];
}

/** Installs or upgrades the release. Helm deletes neither user data nor objects that have moved to another add-on. Throws as `applyRelease`. */
export async function applyChart(session: Session & ReleaseTools, { set, chart, others, deleteData }: ChartChange): Promise<void> {
  const { namespace } = chart;
  const inventories = await readInventories(session.kube);
  const stored = inventories.get(set.name) ?? emptyInventory(set);
  const refsOf = (objects: readonly RenderedObject[]): ManifestObject[] => releaseEntries(objects, namespace).map(({ object }) => object);
  const inventory = await writeInventory(session, { ...stored, namespace, catalog: chart.catalog?.field, pending: true });
  await prepareNamespace(session.kube, chart);
  await adopt(
    session,
    { set, chart, others },
    [...inventories.values()].filter(({ name }) => name !== set.name),
  );
  // Whether a kind has namespaces is not known here, and keeping too much is safe: pruning judges again.
  const elsewhere = new Set(others.map((object) => identityOf({ ...object, namespace: '' })));
  const keep = (object: RenderedObject): boolean => {
    const [entry] = releaseEntries([object], namespace);
    return dataIn(contentOf(entry!)) !== undefined || elsewhere.has(identityOf({ ...entry!.object, namespace: '' }));
  };
  // A new revision runs the chart's hooks, so none is made if only the inventory is behind.
  const { kept } = (await isInstalled(session, { set, chart, others }))
    ? { kept: [] }
    : await applyRelease(session, chart, { keep, deleteData });
  const released = (await readRelease(session.kube, chart))?.objects() ?? [];
  const entries = uniqueEntries([...inventory.entries, ...refsOf(kept), ...refsOf(released)]);
  const isAwaited = chart.catalog?.ready !== undefined;
  // The objects that were kept must be recorded even if the wait fails.
  const recorded = isAwaited ? await writeInventory(session, { ...inventory, entries }) : inventory;
  if (isAwaited) await waitForResources(session, set, chart);
  await writeInventory(session, { ...recorded, entries, digest: set.digest, pending: false });
}

async function isInstalled({ kube, objects }: Session, { set, chart }: ChartChange): Promise<boolean> {
  const release = await readRelease(kube, chart);
  if (!isDeployed(set, release)) return false;
  const released = asReleased(set, release);
  const live = await readLive(
    objects,
    released.entries.map(({ object }) => object),
  );
  return compareChart(released, release, live).missing.length === 0;
}

/** Helm takes over an existing object only if it has the release's marks. Objects that move here from another add-on get them. */
async function adopt({ objects }: Session, { set, chart }: ChartChange, inventories: readonly Inventory[]): Promise<void> {
  const names = new Set(inventories.flatMap(({ entries }) => entries.map(({ name }) => name)));
  const candidates = set.entries.map(({ object }) => object).filter(({ name }) => names.has(name));
  const live = await readLive(objects, candidates);
  const found = candidates.flatMap((object) => live.find(object) ?? []);
  const moved = inventories
    .filter(({ source }) => source !== 'built-in')
    .flatMap((inventory) => found.filter(namedBy(inventory.entries)).filter((object) => isCreatedBy(inventory, object)));
  const labels = { 'app.kubernetes.io/managed-by': 'Helm' };
  const annotations = { 'meta.helm.sh/release-name': chart.name, 'meta.helm.sh/release-namespace': chart.namespace };
  const marked = moved
    .map(refOf)
    .map(({ apiVersion, kind, ...names }) => ({ apiVersion, kind, metadata: { ...names, labels, annotations } }));
  await objects.apply(marked, 'slipway-adoption');
}

/** Uninstalls the release of a removed chart, then prunes what Helm has left. Throws as `uninstallRelease` and `pruneSet`. */
export async function pruneChart(
  session: Session & ReleaseTools,
  inventory: Inventory,
  options: PruneOptions & Pick<KeepOptions, 'deleteData'>,
): Promise<void> {
  const { pruning, isRemoved, deleteData } = options;
  const id = releaseOf(inventory);
  const release = id && (await readRelease(session.kube, id));
  const refsOf = (objects: readonly RenderedObject[]): ManifestObject[] =>
    releaseEntries(objects, id!.namespace).map(({ object }) => object);
  if (release?.managed && isRemoved) {
    const keep = (object: RenderedObject): boolean => !pruning.deleted.some(namedBy(refsOf([object])));
    // Helm would delete an operator together with its custom resources, whose finalizers would then stay.
    await deleteObjects(session, inventory, { planned: pruning.deleted.filter(isCustomResource), operatorsLeave: true });
    const hooks = await allowDeleteHooks(session.kube, inventory, deleteData === true);
    await uninstallRelease(session, release, { keep, deleteData, hooks });
  }
  // The plan was made from a rendering without a cluster, which may lack objects that the release still has.
  const isReleased = namedBy(release && !isRemoved ? refsOf(release.objects()) : []);
  const deleted = pruning.deleted.filter((object) => !isReleased(object));
  await pruneSet(session, inventory, { ...options, pruning: { ...pruning, deleted } });
}
