import { identityOf, type ManifestObject } from '../config/manifests.ts';
import type { KubeObjects, LiveObject, Owner, ReadObjects } from '../kube/batches.ts';
import { uniqueEntries } from './inventory.ts';
import { refOf } from './object-set.ts';

/** Objects as the cluster has them. */
export interface LiveObjects {
  find(object: ManifestObject): LiveObject | undefined;
  /** Its API failed, so it may exist although it was not found. */
  isUnknown(object: ManifestObject): boolean;
}

/** Rendered charts also write a namespace into cluster-scoped objects. The API server ignores it, so such an object matches with any namespace. */
const inAnyNamespace = (object: ManifestObject): string => identityOf({ ...object, namespace: '*' });
const keyOf = (live: LiveObject): string => (live.metadata.namespace === undefined ? inAnyNamespace : identityOf)(refOf(live));

export function liveObjects({ found, unknown }: ReadObjects): LiveObjects {
  const byKey = new Map(found.map((live) => [keyOf(live), live]));
  const failed = new Set(unknown.map(identityOf));
  return {
    find: (object) => byKey.get(identityOf(object)) ?? byKey.get(inAnyNamespace(object)),
    isUnknown: (object) => failed.has(identityOf(object)),
  };
}

export const NO_OBJECTS: LiveObjects = liveObjects({ found: [], unknown: [] });

export const readLive = async (objects: KubeObjects, wanted: readonly ManifestObject[]): Promise<LiveObjects> =>
  liveObjects(await objects.read(uniqueEntries(wanted)));

/** Tests whether one of these names a live object. */
export function namedBy(objects: readonly ManifestObject[]): (live: LiveObject) => boolean {
  const keys = new Set(objects.flatMap((object) => [identityOf(object), inAnyNamespace(object)]));
  return (live) => keys.has(keyOf(live));
}

/** The managers of the object's fields, except its status. */
export const ownersOf = (live: LiveObject): Owner[] => live.metadata.managedFields.filter(({ subresource }) => subresource !== 'status');

/** The fields that this manager has applied. Only a client that may write the object itself can forge them. */
export const appliedBy = (live: LiveObject, fieldManager: string): Owner | undefined =>
  ownersOf(live).find(({ manager, operation }) => manager === fieldManager && operation === 'Apply');
