import type { ComponentVersions, ImageArtefactName } from '../artifacts/catalogue.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import type { Tool } from '../facts/os/index.ts';
import type { CertificateSpec } from '../pki/types.ts';

/** What a declaration is computed from; nothing else. */
export interface Input {
  cluster: Cluster;
  host: Host;
  facts: Facts;
  /** By name: what every host said of itself that was read. */
  everyone: Readonly<Record<string, Facts>>;
  versions: ComponentVersions;
  /** What the components before this one listen on, on this host. */
  ports: readonly PortSpec[];
  /** References of images that components name, as the container runtime knows them. */
  images: { pause: string };
}

/**
 * A part of a cluster as data, without hooks. Every verb derives what it does from this: install writes the files and starts the unit,
 * preflight probes the ports, plan compares, reset removes.
 */
export interface Component {
  name: string;
  /** One sentence for readers. */
  summary: string;
  runsOn(host: Host, cluster: Cluster): boolean;
  /**
   * How a change reaches it on hosts where it serves: on one host after the other, or in batches of nodes, a single one first; each time only when it
   * serves again where it was changed before. Nothing of both has the turn of its host alone: what differs is replaced, and all of it is put back together.
   */
  rollout?: 'one-by-one' | 'batches';
  /** Artefacts of the images that every node keeps for it, so that its pods start without a registry. */
  images?: readonly ImageArtefactName[];
  /** When no host has it any more, what it applied leaves the cluster: every object with its name in the label app.kubernetes.io/name. */
  removable?: true;
  /** Directories and files that hold only what we wrote: listed at every gathering, removed by reset. */
  ownedPaths: readonly string[];
  /** Directories that others fill as well: looked at by themselves, not into. */
  sharedPaths?: readonly string[];
  /** Of its own paths, directories in which an administrator may have put files too: reset leaves these there. */
  openPaths?: readonly string[];
  /** Like `openPaths`, but only for what is directly in the directory: subdirectories that Slipway created are removed in full. */
  userDirectories?: readonly string[];
  /** What its daemon makes on a host beside files: reset takes it away. */
  leaves?: Leaves;
  declare(input: Input): Declaration;
}

export interface Leaves {
  /** Names of network links. */
  links?: readonly string[];
  /** What the names of its chains in iptables begin with, up to a dash. */
  chains?: readonly string[];
  /** Prefixes of the names of its ipsets, up to a dash. */
  ipsets?: readonly string[];
  /** Its tables in nftables, for IPv4 and IPv6. */
  tables?: readonly string[];
  /** Directories in which all that was not there before is its own, whatever else they had: a disk of their own has `lost+found`. */
  data?: readonly string[];
  /** Where it mounts, as patterns of the shell. */
  mounts?: readonly string[];
  /** Addresses of the host's loopback. */
  addresses?: readonly string[];
  /** Kernel parameters that it sets by itself. */
  sysctls?: readonly string[];
}

export interface Declaration {
  /** Artefact names; their binaries are linked into /opt/slipway/bin. */
  artefacts?: readonly string[];
  /** By the name that the operating-system modules know. */
  packages?: readonly PackageUse[];
  user?: { name: string; home: string };
  directories?: readonly DirectorySpec[];
  files?: readonly FileSpec[];
  certificates?: readonly CertificateSpec[];
  /** Dotted keys; values as the kernel prints them. */
  sysctls?: Readonly<Record<string, string>>;
  /** Links besides the ones to binaries: path to target. */
  links?: Readonly<Record<string, string>>;
  /** The same for whoever works on the host: what is at such a place already stays. */
  conveniences?: Readonly<Record<string, string>>;
  unit?: UnitSpec;
  /** They are to run while its unit does, which names them in `Wants=`; where it has none, always, and its phase starts them. */
  companions?: readonly Companion[];
  ports?: readonly PortSpec[];
  health?: HealthSpec;
  /** What it has in the cluster itself: applied by one of the control planes that declare it. */
  manifests?: readonly ManifestSpec[];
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
  /** The daemon reads it again by itself, so that a change restarts nothing. */
  reloaded?: boolean;
  /** Written only when missing. */
  once?: boolean;
}

export interface ManifestSpec {
  /** The cluster remembers it by this, and its field manager is slipway-NAME: it stays what it is. */
  name: string;
  /** What applying it does, in words that follow "will". */
  summary: string;
  /** Under templates/, with its data. */
  template: string;
  data: Readonly<Record<string, unknown>>;
  /** What the host's own shell fills in where the template has $(...): it is applied again when any of this is another. */
  filledFrom?: readonly (CertificateSpec | Reference)[];
  /**
   * Of one that starts pods: the nodes that a new cluster is to have before, with the component's images. Pods that are to be apart would all go to the first
   * one, and stay there.
   */
  firstNodes?: readonly string[];
}

/**
 * `authority:NAME`: the certificates of an authority that are accepted; `signer:NAME` and `authority-key:NAME`: the one that signs, and its key; `document:NAME`:
 * made once per cluster and kept by the operator; `file:N` and `credentials:N`: what place N of `backup.to` names on the operator's machine, where
 * its path is another one in every checkout.
 */
export type Reference = PublicReference | SecretReference;
export type PublicReference =
  `${'authority' | 'signer'}:${CertificateSpec['authority']}` | `document:${Exclude<DocumentName, SecretDocument>}` | `file:${string}`;
/** Its bytes are never shown; whoever writes them to a file says `secret: true` there. */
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
  /** Paths elsewhere that the daemon creates by itself: removed by reset unless they were there before. */
  creates?: readonly string[];
  /** The CIS benchmark scores the mode of its file: see spec.hardening.privateUnits. */
  scored?: true;
  /** Certificates that the daemon does not read again by itself: a new one restarts it. */
  restartOnRenewal?: readonly string[];
  /** What other components have files of, and this daemon reads when it starts. */
  reads?: readonly Reference[];
}

/** A unit that looks after a component, which serves without it too: when it is stopped, verification warns. */
export interface Companion {
  /** `NAME.service` or `NAME.timer`. */
  name: string;
  /** What is not done without it, in words that follow "so". */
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
  /** Where it listens; default: wherever the host has an address. */
  address?: string;
  /** Who connects: `local` listens on the loopback only. */
  from: 'local' | 'nodes' | 'control-plane' | 'etcd' | 'anyone';
  /** Pods of the cluster connect to it as well, with addresses of their own when they are on the same host. */
  pods?: boolean;
  purpose: string;
}

/** Where the daemon says on its own host whether it is well, to anybody who asks: 200 means yes. */
export interface HealthSpec {
  scheme: 'http' | 'https';
  port: number;
  path: string;
}
