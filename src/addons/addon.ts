import type { ComponentVersions, ImageArtifactName } from '../artifacts/catalog.ts';
import type { Reference } from '../components/component.ts';
import type { Setup } from '../components/provider.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import type { Kube } from '../kube/client.ts';
import type { CertificateSpec } from '../pki/types.ts';
import type { Nodes } from '../view/nodes.ts';
import type { Readiness } from './readiness.ts';

/** A built-in add-on, as data. Each is one file in catalog/. */
export interface Addon {
  name: string;
  /** One sentence for the manual. */
  summary: string;
  /** Its field in spec.addons, where `false` disables it. Without one, it is always enabled. */
  field?: keyof Cluster['addons'];
  /** Its templates, in the order in which they are applied. */
  source(input: AddonInput): readonly Template[];
  /** Every node keeps these images, so that its pods start without a registry. */
  images?: readonly ImageArtifactName[];
  /** The versions that belong to it. They are the same on all nodes, also halfway through an upgrade. */
  versions?: readonly (keyof ComponentVersions)[];
  /** Issued to the first control plane, which then applies the add-on. */
  certificates?: readonly CertificateSpec[];
  /** Add-ons that must be ready before it is applied. */
  dependsOn?: readonly string[];
  /** Replaces the default rules for when its objects are ready. */
  ready?: Readiness;
  verify?: AddonCheck;
  /** The cluster does not work without it: its failure stops the run. */
  essential?: true;
  /** Disabling it leaves its objects in the cluster, unmanaged. By default they are pruned. */
  staysWhenDisabled?: true;
}

export const isEnabled = ({ field }: Addon, { addons }: Cluster): boolean => field === undefined || addons[field] !== false;

export interface AddonInput extends Setup {
  /** Of the hosts that were read, by name. */
  facts: Readonly<Record<string, Facts>>;
  versions: ComponentVersions;
}

export interface Template {
  /** Names its step, its inventory and its field manager, so it must not change between releases. */
  name: string;
  /** What applying it does, in words that follow "will". */
  summary: string;
  /** Under templates/. */
  path: string;
  data: Readonly<Record<string, unknown>>;
  /** More data, read from the control plane when the template is applied, so that no plan contains it. */
  hostFiles?: Readonly<Record<string, HostFile>>;
  /** The nodes that a new cluster must have first. Otherwise pods that should be spread would all start on the first node, and stay there. */
  firstNodes?: readonly string[];
}

export interface HostFile {
  path: string;
  /** `text` has no final newline. */
  encoding: 'base64' | 'text';
  /** The template is applied again when this is reissued. */
  from: CertificateSpec | Reference;
}

/** A check of `slipway verify`. It is repeated until it finds nothing that waiting can fix, or the time is up. */
export interface AddonCheck {
  id: string;
  /** What is true when it passes. */
  title: string;
  /** `slipway status` runs it too. */
  inStatus?: true;
  run(kube: Kube, input: CheckInput): Promise<Verdict>;
}

export interface CheckInput {
  /** With the hosts that are verified. */
  cluster: Cluster;
  /** Undefined if the nodes are not known, or may have changed since they were read. */
  nodes: Nodes | undefined;
}

export interface Verdict {
  /** Shown when there is no finding. */
  message: string;
  data?: unknown;
  findings: readonly AddonFinding[];
}

export interface AddonFinding {
  ok: 'warn' | 'fail';
  what: string;
  /** Default: the cluster as a whole. */
  hosts?: readonly string[];
  hint?: string;
  evidence?: string;
  /** Waiting will not fix it. */
  final?: true;
}
