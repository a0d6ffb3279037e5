import type { ChartConfig, KustomizationConfig } from './addon-sources.ts';
import type { ArtifactName, VersionOverrides } from './artifact-names.ts';
import type { ProviderChoice } from './providers.ts';

export const PROXY_MODES = ['iptables', 'nftables', 'ipvs'] as const;
/** The default of `api.endpoint.noticeSeconds`. */
export const NOTICE_SECONDS = 30;

/** The resolved cluster configuration: defaults are applied, and every check that needs only the cluster file has passed. */
export interface Cluster {
  name: string;
  kubernetes: { version: string };
  hosts: readonly Host[];
  network: {
    podCidr: string;
    nodeCidrMaskSize: number;
    serviceCidr: string;
    /** The networks that contain the nodes. If empty, they are derived from the hosts' addresses. */
    nodeCidrs: readonly string[];
    clusterDomain: string;
    provider: ProviderChoice['network'];
    flannel: { backend: 'vxlan' | 'host-gw' | 'wireguard' | 'udp'; store: 'kubernetes' | 'etcd'; mtu?: number | undefined };
    proxy: { mode: (typeof PROXY_MODES)[number] };
    forwarding: 'scoped' | 'accept';
    /** Whether pods can reach the cloud metadata address. */
    metadataAccess: boolean;
    networkPolicy: boolean;
    /** Without `allowFrom`, NodePorts are closed to other networks only on hosts with an active firewall. */
    nodePorts: { allowFrom?: readonly string[] | undefined };
  };
  runtime: { kind: ProviderChoice['runtime']; socket?: string | undefined; registryMirrors: readonly RegistryMirror[] };
  api: { endpoint: 'node-local' | { host: string; port: number; noticeSeconds: number }; certSANs: readonly string[] };
  artifacts: ArtifactsConfig;
  addons: {
    coredns: boolean | CorednsOptions;
    metricsServer: boolean;
    manifests: readonly string[];
    kustomize: readonly KustomizationConfig[];
    /** Those of spec.addons.charts, then those of the enabled catalog entries. */
    charts: readonly ChartConfig[];
  };
  /** Scheduled backups, which run on the hosts. Undefined if there are none. */
  backup?: BackupSchedule | undefined;
  rollout: {
    /** How many nodes may be unavailable during a rolling update: a number, or a percentage such as `10%`. */
    maxUnavailable: number | string;
    /** Time for a started component to become healthy. An API server may have to finish long requests first, and a kubelet waits for it. */
    timeoutSeconds: number;
  };
  /** Without `certificateDays`, certificates between components expire with their CA. */
  pki: { certificateDays?: number | undefined };
  hardening: { privateUnits: boolean };
  /** Extra flags: components.NAME.args in the file. */
  components: Readonly<Record<string, { args: Readonly<Record<string, string>> }>>;
}

export interface BackupSchedule {
  /** A systemd OnCalendar expression. */
  schedule: string;
  /** age public keys. */
  recipients: readonly string[];
  /** Directories on the hosts, and buckets. */
  to: readonly (string | { s3: Bucket })[];
  /** The number of backups to keep in each destination. */
  keep: number;
}

export interface Bucket {
  endpoint: string;
  bucket: string;
  /** May be empty. Has no leading or trailing slash. */
  prefix: string;
  region: string;
  credentialsFile: string;
  caFile?: string | undefined;
  /** Whether the bucket name goes in the URL path, rather than in front of the host name. */
  pathStyle: boolean;
}

export interface CorednsOptions {
  /** Name servers by domain. */
  stubDomains: Readonly<Record<string, readonly string[]>>;
  /** If empty, the nodes' name servers are used. */
  forwarders: readonly string[];
  replicas?: number | undefined;
  /** Whether every node runs a DNS cache. With `retiring`, the cache still runs but new pods do not use it. */
  nodeLocalCache: boolean | 'retiring';
  /** A complete Corefile that replaces the default one. */
  corefile?: string | undefined;
}

export interface RegistryMirror {
  /** Registry that is mirrored, e.g. docker.io. */
  registry: string;
  endpoints: readonly string[];
}

/** The source of a single artifact. It cannot be a bundle, because a bundle supplies all artifacts or none. */
export type ArtifactOrigin = 'auto' | 'release' | 'go' | { mirror: string; user?: string | undefined; insecure?: boolean };

export interface ArtifactsConfig {
  source: ArtifactOrigin | { bundle: string };
  /** Sources by artifact name. All other artifacts come from `source`. */
  overrides: Readonly<Partial<Record<ArtifactName, ArtifactOrigin>>>;
  /** Versions that replace the defaults of the catalog. */
  versions?: VersionOverrides | undefined;
  /** Whether downloaded Kubernetes binaries must have a valid upstream signature. */
  verifySignatures?: boolean;
}

export type Role = 'control-plane' | 'etcd' | 'worker';

export interface Host {
  /** The name in the cluster file. Without one, this is the address until the gathered facts supply the hostname. */
  name: string;
  /** Whether the cluster file sets the name. */
  named: boolean;
  /** Whether the cluster file sets the private address. Otherwise it is queried from the host. */
  located: boolean;
  /** Where SSH connects to. */
  address: string;
  /** The address for internal cluster traffic. Default: `address` if that is an IP address, otherwise taken from the host's facts. */
  privateAddress?: string | undefined;
  /** Network interface for flannel. Default: the interface that routes to the other nodes. */
  interface?: string | undefined;
  roles: readonly Role[];
  labels: Readonly<Record<string, string>>;
  taints: readonly Taint[];
  ssh: SshConfig;
}

export interface Taint {
  key: string;
  value: string;
  effect: 'NoSchedule' | 'PreferNoSchedule' | 'NoExecute';
}

/** The cluster file's ssh section merged with the host's own. */
export interface SshConfig {
  user?: string | undefined;
  port?: number | undefined;
  identityFile?: string | undefined;
  become: 'sudo' | 'none';
  hostKeys: 'strict' | 'accept-new' | 'off';
  knownHosts?: string | undefined;
  /** Jump hosts as `[user@]host[:port]`, in connection order. */
  jump: readonly string[];
}
