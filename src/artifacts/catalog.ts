import semver from 'semver';
import { SlipwayError, bug, type Where } from '../base/errors.ts';
import { ARTIFACT_NAMES, type ArtifactName, type VersionedArtifact, type VersionOverrides } from '../config/artifact-names.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Locate } from '../config/problem.ts';
import type { Architecture, Artifact } from './types.ts';

/** The component versions for a Kubernetes version, all without a leading `v`. */
export interface ComponentVersions {
  kubernetes: string;
  /** The version of the kubelet and kube-proxy. It differs from `kubernetes` only on a host whose upgrade was stopped. */
  kubelet: string;
  etcd: string;
  containerd: string;
  runc: string;
  cniPlugins: string;
  flannel: string;
  kubeRouter: string;
  crictl: string;
  coredns: string;
  pause: string;
  metricsServer: string;
  age: string;
  helm: string;
}

type Others = Omit<ComponentVersions, 'kubernetes' | 'kubelet'>;

/**
 * The versions shared by all Kubernetes minors. The other components use stable interfaces, and etcd is at least the version that kubeadm
 * uses for each minor (constants.go, SupportedEtcdVersion). It is a later patch because, when flannel stores its subnets in etcd, only
 * etcd's RBAC keeps a node from accessing all data.
 */
const common: Others = {
  etcd: '3.6.18',
  containerd: '2.4.4',
  runc: '1.5.4',
  cniPlugins: '1.9.1',
  flannel: '0.28.11',
  kubeRouter: '2.12.1',
  crictl: '1.37.0',
  coredns: '1.15.0',
  pause: '3.10.2',
  metricsServer: '0.9.0',
  age: '1.3.2',
  helm: '4.3.3',
};

/** The supported minors of Kubernetes, each with what differs from `common`. Every patch of them can be installed. */
const minors: ReadonlyMap<string, Partial<Others>> = new Map([
  ['1.34', {}],
  ['1.35', {}],
  ['1.36', {}],
  ['1.37', { etcd: '3.7.5' }],
]);

/** The patches that Slipway proposes and has digests for, in ascending order. */
export const kubernetesVersions: readonly string[] = [
  '1.34.4',
  '1.35.4',
  '1.35.12',
  '1.36.1',
  '1.36.3',
  '1.36.8',
  '1.37.2',
  '1.37.3',
  '1.37.4',
];

/**
 * What `spec.artifacts.versions` may choose, as semver ranges. Slipway's units and configuration files are written for these versions.
 * Without a range, it is any patch of the default's minor.
 */
const overridable: Readonly<Record<VersionedArtifact, { field: keyof Others; range?: string }>> = {
  // Only an upgrade of Kubernetes changes the minor of etcd: it cannot be undone.
  etcd: { field: 'etcd' },
  containerd: { field: 'containerd', range: '2.3.x || 2.4.x' },
  runc: { field: 'runc', range: '1.4.x || 1.5.x' },
  'cni-plugins': { field: 'cniPlugins' },
  flanneld: { field: 'flannel' },
  'kube-router': { field: 'kubeRouter' },
  age: { field: 'age' },
  crictl: { field: 'crictl' },
  'image-coredns': { field: 'coredns' },
  'image-metrics-server': { field: 'metricsServer' },
};

/** The upstream end-of-life date of each minor, from https://kubernetes.io/releases/. It may not be known yet for the newest. */
const endOfSupport: Readonly<Record<string, string>> = {
  '1.34': '2026-10-27',
  '1.35': '2027-02-28',
  '1.36': '2027-06-28',
  '1.37': '2027-10-28',
};

/** `1.37.3` gives `1.37`. */
export const minorOf = (version: string): string => version.split('.').slice(0, 2).join('.');

/** The end-of-life date (ISO 8601, without a time), or undefined if it is unknown. */
export const supportEnds = (kubernetesVersion: string): string | undefined => endOfSupport[minorOf(kubernetesVersion)];

/** Whether this is a release, not a pre-release, of a supported minor. */
export const isSupportedKubernetes = (version: string): boolean =>
  /^1\.\d+\.(?:0|[1-9]\d{0,5})$/.test(version) && minors.has(minorOf(version));

/**
 * The newest patch of each minor, given versions in ascending order. Earlier patches have known bugs, and are listed for existing clusters.
 */
export const newestPatches = (known: readonly string[] = kubernetesVersions): string[] => [
  ...new Map(known.map((version) => [minorOf(version), version])).values(),
];

/** Files of each artifact that is not an image. An image has one file, NAME.tar. */
const binaries = {
  'kube-apiserver': ['kube-apiserver'],
  'kube-controller-manager': ['kube-controller-manager'],
  'kube-scheduler': ['kube-scheduler'],
  kubelet: ['kubelet'],
  'kube-proxy': ['kube-proxy'],
  kubectl: ['kubectl'],
  etcd: ['etcd', 'etcdctl', 'etcdutl'],
  containerd: ['containerd', 'containerd-shim-runc-v2', 'ctr'],
  runc: ['runc'],
  'cni-plugins': ['bandwidth', 'bridge', 'firewall', 'host-local', 'loopback', 'portmap', 'tuning'],
  flanneld: ['flanneld'],
  'kube-router': ['kube-router'],
  age: ['age'],
  crictl: ['crictl'],
  helm: ['helm'],
} as const satisfies Record<Exclude<ArtifactName, `image-${string}`>, readonly string[]>;

export type ImageArtifactName = Extract<ArtifactName, `image-${string}`>;

/** The default versions. Throws ARTIFACT_VERSION_UNKNOWN (usage) for an unsupported Kubernetes version; `where` is where it was read. */
export function componentVersions(kubernetesVersion: string, where: Where = {}): ComponentVersions {
  return { kubernetes: kubernetesVersion, kubelet: kubernetesVersion, ...common, ...rowOf(kubernetesVersion, where) };
}

/** The part of a cluster that decides its versions. */
export type VersionChoice = Pick<Cluster, 'kubernetes'> & { artifacts: Pick<Cluster['artifacts'], 'versions'> };

/**
 * The defaults with `spec.artifacts.versions` applied. Throws ARTIFACT_VERSION_UNKNOWN (usage), also for an override outside of its range.
 */
export function clusterVersions({ kubernetes: { version: kubernetes }, artifacts }: VersionChoice, locate?: Locate): ComponentVersions {
  const versions = componentVersions(kubernetes, locate?.(['spec', 'kubernetes', 'version'], false));
  for (const [name, version] of entriesOf(artifacts.versions)) {
    const [range, { field }] = [supportedRange(name, kubernetes), overridable[name]];
    if (!semver.satisfies(version, range))
      throw new SlipwayError(`${name} ${version} is not supported with Kubernetes ${kubernetes}`, {
        code: 'ARTIFACT_VERSION_UNKNOWN',
        category: 'usage',
        where: locate?.(['spec', 'artifacts', 'versions', name], false) ?? {},
        hint: `Use ${range.replaceAll('||', 'or')}, or remove spec.artifacts.versions.${name} to get the default, ${versions[field]}.`,
      });
    versions[field] = version;
  }
  return versions;
}

/**
 * The same cluster at another supported version of Kubernetes, such as the one that still runs, without the overrides that do not fit that
 * version.
 */
export function atKubernetes<T extends VersionChoice>(cluster: T, version: string): T {
  const fitting = entriesOf(cluster.artifacts.versions).filter(([name, wanted]) => semver.satisfies(wanted, supportedRange(name, version)));
  return {
    ...cluster,
    kubernetes: { ...cluster.kubernetes, version },
    artifacts: { ...cluster.artifacts, versions: Object.fromEntries(fitting) },
  };
}

const entriesOf = (overrides: VersionOverrides = {}): [VersionedArtifact, string][] =>
  Object.entries(overrides) as [VersionedArtifact, string][];

/** The versions of an artifact that a cluster may choose, as a semver range. */
export function supportedRange(name: VersionedArtifact, kubernetesVersion: string): string {
  const { field, range } = overridable[name];
  return range ?? `${minorOf(componentVersions(kubernetesVersion)[field])}.x`;
}

export interface CatalogRequest {
  kubernetesVersion: string;
  arch: Architecture;
  overrides?: VersionOverrides | undefined;
}

/** All artifacts that a cluster of this version may use, sorted by name. Throws ARTIFACT_VERSION_UNKNOWN (usage). */
export function artifactsFor({ kubernetesVersion, arch, overrides }: CatalogRequest): Artifact[] {
  const versions = clusterVersions({ kubernetes: { version: kubernetesVersion }, artifacts: { versions: overrides } });
  return ARTIFACT_NAMES.toSorted().map((name) => ({ name, version: versionOf(name, versions), arch, files: filesOf(name) }));
}

/** The files that an artifact of this name is made of. */
export function filesOf(name: string): readonly string[] {
  if (name.startsWith('image-')) return [`${name}.tar`];
  const files: readonly string[] | undefined = (binaries as Record<string, readonly string[]>)[name];
  if (!files) throw bug(`no artifact is called ${name}`);
  return files;
}

/** The reference that manifests and the container runtime use for the image in `image-NAME`. */
export function imageReference(name: string, version: string): string {
  switch (name) {
    case 'image-pause':
      return `registry.k8s.io/pause:${version}`;
    case 'image-coredns':
      return `registry.k8s.io/coredns/coredns:v${version}`;
    case 'image-metrics-server':
      return `registry.k8s.io/metrics-server/metrics-server:v${version}`;
    default:
      throw bug(`no image artifact is called ${name}`);
  }
}

/** A version-independent tag for a pinned image, because an upgrade may be half done or Slipway may be newer than the cluster. */
export const pinnedImageTag = (name: string): string => `slipway.dev/${name}:kept`;

/** The version of the named artifact. */
export function versionOf(name: string, versions: ComponentVersions): string {
  switch (name) {
    case 'kubelet':
    case 'kube-proxy':
      return versions.kubelet;
    case 'etcd':
      return versions.etcd;
    case 'containerd':
      return versions.containerd;
    case 'runc':
      return versions.runc;
    case 'cni-plugins':
      return versions.cniPlugins;
    case 'flanneld':
      return versions.flannel;
    case 'kube-router':
      return versions.kubeRouter;
    case 'age':
      return versions.age;
    case 'crictl':
      return versions.crictl;
    case 'helm':
      return versions.helm;
    case 'image-pause':
      return versions.pause;
    case 'image-coredns':
      return versions.coredns;
    case 'image-metrics-server':
      return versions.metricsServer;
    default:
      return versions.kubernetes;
  }
}

function rowOf(kubernetesVersion: string, where: Where): Partial<Others> {
  if (isSupportedKubernetes(kubernetesVersion)) return minors.get(minorOf(kubernetesVersion))!;
  throw new SlipwayError(`Kubernetes ${kubernetesVersion} is not supported by this version of Slipway`, {
    code: 'ARTIFACT_VERSION_UNKNOWN',
    category: 'usage',
    where,
    hint: `Use any patch release of a supported minor, such as ${newestPatches().join(', ')}.`,
  });
}
