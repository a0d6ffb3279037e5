import type { ArtefactName, VersionOverrides } from './artefact-names.ts';

export const PROXY_MODES = ['iptables', 'nftables', 'ipvs'] as const;
/** The default of `api.endpoint.noticeSeconds`. */
export const NOTICE_SECONDS = 30;

/** The cluster as the rest of the program sees it: every default applied, everything that the file alone can tell checked. */
export interface Cluster {
  name: string;
  kubernetes: { version: string };
  hosts: readonly Host[];
  network: {
    podCidr: string;
    nodeCidrMaskSize: number;
    serviceCidr: string;
    /** Where nodes live; empty: derived from the hosts' addresses. */
    nodeCidrs: readonly string[];
    clusterDomain: string;
    flannel: { backend: 'vxlan' | 'host-gw' | 'wireguard' | 'udp'; store: 'kubernetes' | 'etcd'; mtu?: number | undefined };
    proxy: { mode: (typeof PROXY_MODES)[number] };
    forwarding: 'scoped' | 'accept';
    /** Whether pods reach the metadata address of a cloud. */
    metadataAccess: boolean;
    networkPolicy: boolean;
    /** Without `allowFrom`, NodePorts are closed to other networks only on hosts with an active firewall. */
    nodePorts: { allowFrom?: readonly string[] | undefined };
  };
  runtime: { kind: 'containerd'; registryMirrors: readonly RegistryMirror[] };
  api: { endpoint: 'node-local' | { host: string; port: number; noticeSeconds: number }; certSANs: readonly string[] };
  artifacts: ArtifactsConfig;
  addons: { coredns: boolean | CorednsOptions; metricsServer: boolean; manifests: readonly string[] };
  /** Backups that the hosts make by themselves; undefined: none. */
  backup?: BackupSchedule | undefined;
  rollout: {
    /** How many nodes may be away at once while what they run changes: a number, or a percentage such as `10%`. */
    maxUnavailable: number | string;
    /** Until what was started has to serve: an API server may have long requests to end first, and a kubelet waits for it. */
    timeoutSeconds: number;
  };
  /** Without `certificateDays`, certificates between components expire with their CA. */
  pki: { certificateDays?: number | undefined };
  hardening: { privateUnits: boolean };
  /** Extra flags: components.NAME.args in the file. */
  components: Readonly<Record<string, { args: Readonly<Record<string, string>> }>>;
}

export interface BackupSchedule {
  /** OnCalendar of systemd. */
  schedule: string;
  /** Public keys of age. */
  recipients: readonly string[];
  /** Directories on the hosts, and buckets. */
  to: readonly (string | { s3: Bucket })[];
  /** How many stay in each of them. */
  keep: number;
}

export interface Bucket {
  endpoint: string;
  bucket: string;
  /** Empty, or without slashes at its ends. */
  prefix: string;
  region: string;
  credentialsFile: string;
  caFile?: string | undefined;
  /** Whether the bucket's name stands in the path of URLs, or before the name of the server. */
  pathStyle: boolean;
}

export interface CorednsOptions {
  /** Domain to its name servers. */
  stubDomains: Readonly<Record<string, readonly string[]>>;
  /** Empty: those of the nodes. */
  forwarders: readonly string[];
  replicas?: number | undefined;
  /** Whether every node has a cache of its own in front; `retiring`: it has, and new pods are not told of it. */
  nodeLocalCache: boolean | 'retiring';
  /** The whole text, in place of ours. */
  corefile?: string | undefined;
}

export interface RegistryMirror {
  /** Registry that is mirrored, e.g. docker.io. */
  registry: string;
  endpoints: readonly string[];
}

/** Where an artefact comes from on its own: everything but a bundle, which has all of them or none. */
export type ArtefactOrigin = 'auto' | 'release' | 'go' | { mirror: string; user?: string | undefined; insecure?: boolean };

export interface ArtifactsConfig {
  source: ArtefactOrigin | { bundle: string };
  /** By name of the artefact; the others come from `source`. */
  overrides: Readonly<Partial<Record<ArtefactName, ArtefactOrigin>>>;
  /** Versions that replace the defaults of the catalog. */
  versions?: VersionOverrides | undefined;
  /** Whether Kubernetes' binaries, where they are downloaded, must have upstream's signature. */
  verifySignatures?: boolean;
}

export type Role = 'control-plane' | 'etcd' | 'worker';

export interface Host {
  /** As in the file; when the file has none, the address, until facts give the hostname. */
  name: string;
  /** Whether the file gave the name. */
  named: boolean;
  /** Whether the cluster file has its private address; else the host is asked. */
  located: boolean;
  /** Where SSH connects to. */
  address: string;
  /** The address that the cluster's own traffic uses; undefined: `address` when it is an IP address, else from facts. */
  privateAddress?: string | undefined;
  /** Network interface for flannel; undefined: by the route to the other nodes. */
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
  /** `[user@]host[:port]`, from the operator outwards. */
  jump: readonly string[];
}
