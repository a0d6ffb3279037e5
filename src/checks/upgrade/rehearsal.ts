import type { Shell } from '../../base/quote.ts';
import type { Host } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import type { Inventory } from '../../pki/types.ts';
import type { Observed } from '../../view/observed.ts';
import type { Check, Finding } from '../check.ts';

/** What checks of an upgrade answer from, before anything is changed. */
export interface Rehearsal extends Observed {
  /** By host name. */
  facts: Readonly<Record<string, Facts>>;
  /** The version of Kubernetes that the cluster is to have. */
  to: string;
  /** Hosts that the upgrade goes to. */
  planned: readonly Host[];
  /** Those that do not have all bytes of it yet. */
  awaiting: readonly Host[];
  /** Names of the nodes whose pods are to move elsewhere. */
  drained: readonly string[];
  /** The same, by who is cordoned together. */
  batches: readonly (readonly string[])[];
  /** What the state directory has issued. */
  inventory: Inventory;
  /** Milliseconds since 1970. */
  now: number;
  /** The lines that the check's own probe printed. */
  told: readonly string[];
}

/** An error is something at which the upgrade would get stuck, a warning something that people should know before. */
export interface UpgradeCheck extends Check<Rehearsal> {
  /** What is asked on the observer, which may ask the API and etcd; its arguments are `drained`. Checks that have the same one share its answer. */
  probe?: Shell;
  /** It is left out where no node is drained. */
  ofDrains?: boolean;
  /** Each API server knows something else: all control planes are asked. */
  everywhere?: boolean;
}

type UpgradeFinding = Omit<Finding, 'check'>;

export const finding = (severity: Finding['severity'], what: string, hint: string): UpgradeFinding => ({ severity, hosts: [], what, hint });
