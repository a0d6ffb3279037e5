import type { ComponentVersions, ImageArtifactName } from '../artifacts/catalog.ts';
import type { Shell } from '../base/quote.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import type { Tool } from '../facts/os/index.ts';
import type { CertificateSpec } from '../pki/types.ts';
import type { RuntimeOnHost } from './container-runtime.ts';
import type { PodNetwork } from './pod-network.ts';

/** The only inputs of a declaration. */
export interface Input {
  cluster: Cluster;
  host: Host;
  facts: Facts;
  /** The facts of every host that was read, by host name. */
  everyone: Readonly<Record<string, Facts>>;
  versions: ComponentVersions;
  /** The ports that earlier components listen on, on this host. */
  ports: readonly PortSpec[];
  network: PodNetwork;
  runtime: RuntimeOnHost;
  /** The image references that components use, as the container runtime knows them. */
  images: { pause: string };
}

/**
 * A part of a cluster as data, without hooks. Every verb derives what it does from this: install writes the files and starts the unit,
 * preflight probes the ports, plan compares, reset removes.
 */
export interface Component {
  name: string;
  /** A one-sentence description. */
  summary: string;
  runsOn(host: Host, cluster: Cluster): boolean;
  /**
   * How a rolling update reaches the hosts where it is running: one host at a time, or in batches of nodes that start with a single node.
   * It must be healthy on the updated hosts before the next ones start. In both cases all its changes on a host are applied as one update,
   * and rolled back together.
   */
  rollout?: 'one-by-one' | 'batches';
  /** The image artifacts that every node keeps for it, so that its pods start without a registry. */
  images?: readonly ImageArtifactName[];
  /** Artifacts that only clusters with this component need. */
  optionalArtifacts?: readonly string[];
  /** The packages that it declares. Separate from `declare`, because a bundle is built without host facts. */
  packages?(cluster: Cluster): readonly PackageUse[];
  /** Whether it starts only once the cluster's RBAC objects grant it access. */
  needsAccess?: true;
  /** Directories and files that hold only what Slipway wrote. They are listed whenever a host is read, and removed by reset. */
  ownedPaths: readonly string[];
  /** Directories that other software also writes to. Only the directory itself is inspected, not its contents. */
  sharedPaths?: readonly string[];
  /** Shared directories in which it has links. Their entries are also listed whenever a host is read. */
  inspectedPaths?: readonly string[];
  /** Owned directories in which an administrator may have added files. Reset keeps those files. */
  openPaths?: readonly string[];
  /** Like `openPaths`, but only for what is directly in the directory: subdirectories that Slipway created are removed in full. */
  userDirectories?: readonly string[];
  /** What its daemon creates on a host at run time, for reset to remove. */
  leaves?: Leaves;
  declare(input: Input): Declaration;
}

export interface Leaves {
  /** Names of network links. */
  links?: readonly string[];
  /** Prefixes of the names of its iptables chains, up to a dash. */
  chains?: readonly string[];
  /** Prefixes of the names of its ipsets, up to a dash. */
  ipsets?: readonly string[];
  /** Its tables in nftables, for IPv4 and IPv6. */
  tables?: readonly string[];
  /** Data directories. Everything that was not there before the installation belongs to it (a dedicated disk already has `lost+found`). */
  data?: readonly string[];
  /** Its mount points, as shell globs. */
  mounts?: readonly string[];
  /** Files and directories that configure pod networking. */
  networkFiles?: readonly string[];
  /** Commands that print the networks to which it has added routes. */
  routedNetworks?: readonly Shell[];
  /** Addresses that it adds to the host's loopback interface. */
  addresses?: readonly string[];
  /** Kernel parameters that the daemon itself sets. */
  sysctls?: readonly string[];
}

export interface Declaration {
  /** Artifact names; their binaries are linked into /opt/slipway/bin. */
  artifacts?: readonly string[];
  /** Named as in the operating-system modules. */
  packages?: readonly PackageUse[];
  user?: { name: string; home: string };
  directories?: readonly DirectorySpec[];
  files?: readonly FileSpec[];
  certificates?: readonly CertificateSpec[];
  /** Dotted keys; values as the kernel prints them. */
  sysctls?: Readonly<Record<string, string>>;
  /** Symbolic links other than those to binaries, from path to target. */
  links?: Readonly<Record<string, string>>;
  /** Convenience links for administrators. An existing file at such a path is kept. */
  conveniences?: Readonly<Record<string, string>>;
  unit?: UnitSpec;
  /**
   * Helper units that run while the main unit does, through its `Wants=`. Without a main unit they always run, and the
   * component's phase starts them.
   */
  companions?: readonly Companion[];
  ports?: readonly PortSpec[];
  health?: HealthSpec;
  /** It is an add-on, which runs in the cluster and not on this host. */
  inCluster?: true;
}

export interface PackageUse {
  name: Tool;
  provides: readonly string[];
}

export interface DirectorySpec {
  path: string;
  mode: string;
  /** Default root:root. */
  owner?: string;
}

export interface FileSpec {
  path: string;
  /** A template under templates/ with its data, or a reference to something that the operator keeps. */
  from: { template: string; data: Readonly<Record<string, unknown>> } | { ref: PublicReference } | { ref: SecretReference; secret: true };
  /** Default 0600. */
  mode?: string;
  /** Default root:root. */
  owner?: string;
  /** The daemon reloads the file, so a change needs no restart. */
  reloaded?: boolean;
  /** Written only when missing. */
  once?: boolean;
}

/**
 * `authority:NAME`: the trusted certificates of a CA. `signer:NAME` and `authority-key:NAME`: the signing CA certificate and its key.
 * `document:NAME`: generated once per cluster and kept by the operator. `file:N` and `credentials:N`: the local files that destination N of
 * `backup.to` names; referenced by index because their paths differ between checkouts.
 */
export type Reference = PublicReference | SecretReference;
export type PublicReference =
  `${'authority' | 'signer'}:${CertificateSpec['authority']}` | `document:${Exclude<DocumentName, SecretDocument>}` | `file:${string}`;
/** Its content is never shown. A file that uses it must set `secret: true`. */
export type SecretReference = `authority-key:${CertificateSpec['authority']}` | `document:${SecretDocument}` | `credentials:${string}`;
export type DocumentName =
  SecretDocument | 'service-account.pub' | 'client-ca.crt' | 'etcd-client-ca.crt' | 'kubelet-ca.crt' | 'cluster-id';
type SecretDocument = 'service-account.key' | 'encryption-config.yaml';

export interface UnitSpec {
  /** `NAME.service`. */
  name: string;
  /** Directory and name, e.g. /etc/systemd/system/kubelet.service. */
  path: string;
  template: string;
  data: Readonly<Record<string, unknown>>;
  flags?: readonly Flag[];
  /** Other paths that the daemon creates. Reset removes them unless they existed before. */
  creates?: readonly string[];
  /** The CIS benchmark scores the mode of its file: see spec.hardening.privateUnits. */
  scored?: true;
  /** Certificates that the daemon does not reload, so renewing one restarts it. */
  restartOnRenewal?: readonly string[];
  /** Files that other components declare and that this daemon reads at startup. */
  reads?: readonly Reference[];
}

/** A helper unit of a component. The component works without it, so verification only warns when it is stopped. */
export interface Companion {
  /** `NAME.service` or `NAME.timer`. */
  name: string;
  /** The consequence of it being stopped, worded to follow "so". */
  loss: string;
}

/** A command-line flag, printed one per line. `since` and `until` (exclusive) are the Kubernetes versions that have it. */
export interface Flag {
  name: string;
  value: string;
  since?: string;
  until?: string;
}

export interface PortSpec {
  port: number;
  protocol: 'tcp' | 'udp';
  /** The listen address. Default: all addresses of the host. */
  address?: string;
  /** Who connects: `local` listens on the loopback only. */
  from: 'local' | 'nodes' | 'control-plane' | 'etcd' | 'anyone';
  /** Pods also connect to it, from their own addresses when they run on the same host. */
  pods?: boolean;
  purpose: string;
}

/** The daemon's local, unauthenticated health endpoint. Status 200 means healthy. */
export interface HealthSpec {
  scheme: 'http' | 'https';
  port: number;
  path: string;
}
