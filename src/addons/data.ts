import { valueAt } from '../config/issues.ts';
import { groupOf, kindOf, type WrittenObject } from '../config/manifests.ts';

// Kinds as `kindOf` spells them.
export const CRD = 'customresourcedefinition.apiextensions.k8s.io';
export const NAMESPACE = 'namespace.';
export const JOB = 'job.batch';

/** The API server creates these itself. */
export const SYSTEM_NAMESPACES: readonly string[] = ['default', 'kube-node-lease', 'kube-public', 'kube-system'];

/** By `kindOf`. */
const DATA_KINDS: ReadonlyMap<string, string> = new Map([
  [NAMESPACE, 'with everything in it'],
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

export function isCustomResource({ apiVersion }: WrittenObject): boolean {
  const group = groupOf(apiVersion);
  return group.includes('.') && !BUILT_IN_GROUPS.has(group);
}

/** The user data that deleting the object may destroy, in words that follow its name. Undefined: none. */
export function dataIn(object: WrittenObject): string | undefined {
  // An operator often deletes volumes, databases or cloud resources along with a custom resource.
  if (isCustomResource(object)) return 'with whatever its operator manages for it';
  if (kindOf(object) !== 'statefulset.apps') return DATA_KINDS.get(kindOf(object));
  const deletesClaims = valueAt(object, ['spec', 'persistentVolumeClaimRetentionPolicy', 'whenDeleted']) === 'Delete';
  return deletesClaims ? 'with its PersistentVolumeClaims' : undefined;
}
