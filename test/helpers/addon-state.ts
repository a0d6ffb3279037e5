import { compareSet } from '../../src/addons/changes.ts';
import { emptyInventory, type Inventory } from '../../src/addons/inventory.ts';
import { liveObjects, NO_OBJECTS } from '../../src/addons/live.ts';
import { fieldManagerOf, type ObjectSet } from '../../src/addons/object-set.ts';
import type { AddonState } from '../../src/addons/state.ts';
import { manifestsSet, type UserAddon } from '../../src/addons/user-addon.ts';
import { parseManifests, type WrittenObject } from '../../src/config/manifests.ts';
import type { LiveObject, OwnedFields } from '../../src/kube/batches.ts';
import { enabledBuiltIns, setOf } from '../../src/phases/addons/built-in.ts';
import type { Context } from '../../src/phases/context/context.ts';

export const manifestsOf = (...texts: string[]): ObjectSet =>
  manifestsSet(parseManifests(texts.map((text, i) => ({ path: `${i}.yaml`, text }))));

export const userAddon = (set: ObjectSet, more: Partial<UserAddon> = {}): UserAddon => ({
  set,
  dependsOn: [],
  timeoutSeconds: 60,
  ...more,
});

export const builtInSets = (context: Context): ObjectSet[] => enabledBuiltIns(context).map((one) => setOf(context, one));

/** The object as the API server stores it, with these field sets by manager. `NAME/scale` names a subresource. */
export function liveOf(object: WrittenObject, owners: Readonly<Record<string, object>>): LiveObject {
  const isNamespaced = !/^(Namespace|PersistentVolume|Cluster.+|CustomResourceDefinition|APIService|Validating.+)$/.test(object.kind);
  const { namespace = 'default', ...metadata } = object.metadata;
  const managedFields = Object.entries(owners).map(([name, fields]) => {
    const [manager = '', subresource = ''] = name.split('/');
    return { manager, subresource, operation: manager.startsWith('slipway-') ? 'Apply' : 'Update', fieldsV1: fields as OwnedFields };
  });
  return { ...object, metadata: { ...metadata, ...(isNamespaced && { namespace }), uid: metadata.name, managedFields } };
}

/** The cluster after these sets were applied. `change` may edit an object, or delete it by returning undefined. */
export function stateAfter(sets: readonly ObjectSet[], change: (live: LiveObject) => LiveObject | undefined = (live) => live): AddonState {
  const found = sets.flatMap((set) =>
    compareSet(set, { inventory: emptyInventory(set), live: NO_OBJECTS }).changes.flatMap(
      // An empty field set stands for the whole object.
      ({ object }) => change(liveOf(object, { [fieldManagerOf(set)]: {} })) ?? [],
    ),
  );
  const inventoryOf = (set: ObjectSet): Inventory => ({
    ...emptyInventory(set),
    ...{ digest: set.digest, entries: set.entries.map(({ object }) => object), stored: { shards: 1, legacy: false } },
  });
  const inventories = new Map(sets.map((set) => [set.name, inventoryOf(set)]));
  return { api: 'available', inventories, releases: new Map(), live: liveObjects({ found, unknown: [] }) };
}
