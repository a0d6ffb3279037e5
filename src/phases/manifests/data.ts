import { groupOf, kindOf, type ManifestObject } from '../../config/manifests.ts';
import type { AppliedObjects } from '../../view/objects.ts';
import { presence } from './record.ts';

export const CRD = 'customresourcedefinition.apiextensions.k8s.io';

/** By `kindOf`. */
const DATA_KINDS: ReadonlyMap<string, string> = new Map([
  ['namespace.', 'with everything in it'],
  ['persistentvolumeclaim.', 'with its data, unless the volume is retained'],
  ['persistentvolume.', 'with its data, unless it is retained'],
  [CRD, 'with all its custom resources'],
]);

/** The API groups with a dot that Kubernetes itself serves. The group of a custom resource always has a dot, and may end in k8s.io too. */
const BUILT_IN_GROUPS: ReadonlySet<string> = new Set(
  [
    ...['admissionregistration', 'apiextensions', 'apiregistration', 'certificates', 'coordination', 'discovery', 'events'],
    ...['flowcontrol.apiserver', 'internal.apiserver', 'networking', 'node', 'rbac.authorization', 'resource', 'scheduling'],
    ...['storage', 'storagemigration'],
  ].map((name) => `${name}.k8s.io`),
);

/** The user data that deleting the object may destroy, in words that follow its name. Undefined: none. */
export function dataIn(object: ManifestObject, { present, deletingClaims }: AppliedObjects): string | undefined {
  const group = groupOf(object.apiVersion);
  // An operator often deletes volumes, databases or cloud resources along with a custom resource.
  if (group.includes('.') && !BUILT_IN_GROUPS.has(group)) return 'with whatever its operator manages for it';
  if (kindOf(object) !== 'statefulset.apps') return DATA_KINDS.get(kindOf(object));
  const retainsClaims = present.has(presence(object)) && !deletingClaims.has(presence(object));
  return retainsClaims ? undefined : 'with its PersistentVolumeClaims';
}
