import { catalog } from '../../addons/catalog/index.ts';
import { compareSet, type Comparison } from '../../addons/changes.ts';
import { asReleased, compareChart } from '../../addons/chart-addon.ts';
import { diffOf } from '../../addons/diff.ts';
import { emptyInventory, type Inventory } from '../../addons/inventory.ts';
import { fieldManagerOf, type ObjectSet } from '../../addons/object-set.ts';
import { previousOf } from '../../addons/previous.ts';
import { pruningOf, wantedBy, type Pruning } from '../../addons/pruning.ts';
import { UNAVAILABLE } from '../../addons/state.ts';
import { once } from '../../base/once.ts';
import { oncePerContext, type Context } from '../context/context.ts';
import { enabledBuiltIns, setOf } from './built-in.ts';

/** Every object set that the cluster should have, by name. The user's are missing if their sources were not read. */
export const wantedSets = oncePerContext((context): ReadonlyMap<string, ObjectSet> => {
  const builtIn = enabledBuiltIns(context).map((one) => setOf(context, one));
  const user = (context.userAddons ?? []).map(({ set }) => asReleased(set, context.addonState?.releases.get(set.name)));
  return new Map([...builtIn, ...user].map((set) => [set.name, set]));
});

export const inventoryOf = ({ addonState }: Context, set: ObjectSet): Inventory =>
  addonState?.inventories.get(set.name) ?? emptyInventory(set);

const comparisons = oncePerContext((context) =>
  once((set: ObjectSet) => compareSet(set, { inventory: inventoryOf(context, set), live: (context.addonState ?? UNAVAILABLE).live })),
);

export const comparisonOf = (context: Context, set: ObjectSet): Comparison => comparisons(context)(set);

/** A human-readable diff of applying the set. Empty if the cluster's state or the content is not known yet. */
export function diffFor(context: Context, set: ObjectSet): string {
  const { addonState: state } = context;
  if (state?.api !== 'available') return '';
  if (set.source === 'chart') return diffOf(compareChart(set, state.releases.get(set.name), state.live).revisions());
  if (enabledBuiltIns(context).some(({ template }) => template.name === set.name && template.hostFiles)) return '';
  const { changes } = comparisonOf(context, set);
  return diffOf(changes.map(({ live, object }) => ({ before: live && previousOf(live, object, fieldManagerOf(set)), after: object })));
}

export interface PlannedPruning {
  inventory: Inventory;
  pruning: Pruning;
  /** The whole set was removed from the cluster file. */
  isRemoved: boolean;
}

/** The pruning of every inventory that this run manages. */
export const prunings = oncePerContext((context): PlannedPruning[] => {
  const { addonState: state, userAddons, deleteData = false } = context;
  if (state === undefined) return [];
  const sets = wantedSets(context);
  const isManaged = ({ name, addon, source }: Inventory): boolean =>
    source === 'built-in'
      ? sets.has(name) || !catalog.some((one) => one.name === addon && one.staysWhenDisabled)
      : userAddons !== undefined;
  const inventories = [...state.inventories.values()];
  const wanted = wantedBy(
    [...sets.values()],
    inventories.filter((one) => !isManaged(one) && one.source !== 'built-in').flatMap(({ entries }) => entries),
  );
  return inventories.filter(isManaged).map((inventory) => {
    const set = sets.get(inventory.name);
    return { inventory, pruning: pruningOf(inventory, { set, live: state.live, wanted, deleteData }), isRemoved: set === undefined };
  });
});
