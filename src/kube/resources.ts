/** A resource type of the Kubernetes API. */
export interface Resource {
  /** `v1`, `apps/v1` */
  apiVersion: string;
  /** `pods`, `deployments` */
  plural: string;
}

/** The objects of one type. Without a namespace: those of all namespaces, or cluster-scoped ones. */
export interface Collection {
  resource: Resource;
  namespace?: string | undefined;
}

/** One object. Cluster-scoped objects have no namespace. */
export interface ObjectRef extends Collection {
  name: string;
}

export const resources = {
  configMaps: { apiVersion: 'v1', plural: 'configmaps' },
  events: { apiVersion: 'v1', plural: 'events' },
  namespaces: { apiVersion: 'v1', plural: 'namespaces' },
  nodes: { apiVersion: 'v1', plural: 'nodes' },
  persistentVolumeClaims: { apiVersion: 'v1', plural: 'persistentvolumeclaims' },
  persistentVolumes: { apiVersion: 'v1', plural: 'persistentvolumes' },
  pods: { apiVersion: 'v1', plural: 'pods' },
  secrets: { apiVersion: 'v1', plural: 'secrets' },
  services: { apiVersion: 'v1', plural: 'services' },
  mutatingWebhookConfigurations: { apiVersion: 'admissionregistration.k8s.io/v1', plural: 'mutatingwebhookconfigurations' },
  validatingWebhookConfigurations: { apiVersion: 'admissionregistration.k8s.io/v1', plural: 'validatingwebhookconfigurations' },
  daemonSets: { apiVersion: 'apps/v1', plural: 'daemonsets' },
  deployments: { apiVersion: 'apps/v1', plural: 'deployments' },
  endpointSlices: { apiVersion: 'discovery.k8s.io/v1', plural: 'endpointslices' },
  networkPolicies: { apiVersion: 'networking.k8s.io/v1', plural: 'networkpolicies' },
  leases: { apiVersion: 'coordination.k8s.io/v1', plural: 'leases' },
  podDisruptionBudgets: { apiVersion: 'policy/v1', plural: 'poddisruptionbudgets' },
  storageClasses: { apiVersion: 'storage.k8s.io/v1', plural: 'storageclasses' },
} as const satisfies Record<string, Resource>;

/** The URL path of an API group and version, which also lists its resources. */
export const apiPathOf = (apiVersion: string): string => `/${apiVersion.includes('/') ? 'apis' : 'api'}/${apiVersion}`;

/** The URL path of an object, or without a name that of its collection. */
export function pathOf({ resource, namespace, name }: Collection & { name?: string }): string {
  const segments = [...(namespace === undefined ? [] : ['namespaces', namespace]), resource.plural, ...(name === undefined ? [] : [name])];
  return `${apiPathOf(resource.apiVersion)}/${segments.map(encodeURIComponent).join('/')}`;
}

/** The resource as kubectl takes it, with version and group, so that no custom resource of the same name can match. */
export function kubectlNameOf({ apiVersion, plural }: Resource): string {
  const [version, group = ''] = apiVersion.split('/').toReversed();
  return `${plural}.${version!}.${group}`;
}
