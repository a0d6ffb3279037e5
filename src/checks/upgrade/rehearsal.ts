import type { Shell } from '../../base/quote.ts';
import type { Host } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import type { Kube } from '../../kube/client.ts';
import type { Inventory } from '../../pki/types.ts';
import type { Observed } from '../../view/observed.ts';
import type { Check, Finding } from '../check.ts';

/** The input of the upgrade checks, gathered before anything is changed. */
export interface Rehearsal extends Observed {
  /** By host name. */
  facts: Readonly<Record<string, Facts>>;
  /** The target Kubernetes version. */
  to: string;
  /** The hosts to upgrade. */
  planned: readonly Host[];
  /** The planned hosts that do not have all the new artifacts yet. */
  awaiting: readonly Host[];
  /** Names of the nodes to drain. */
  drained: readonly string[];
  /** The same nodes, in batches that are cordoned together. */
  batches: readonly (readonly string[])[];
  /** What the state directory has issued. */
  inventory: Inventory;
  /** Milliseconds since 1970. */
  now: number;
  /** The lines that the check's own probe printed. */
  told: readonly string[];
  /** The API, through the observer. If a request fails, the check is skipped with a warning. */
  kube: Kube;
}

/** An error means that the upgrade would get stuck. A warning is something that the user should know beforehand. */
export interface UpgradeCheck extends Check<Rehearsal, readonly UpgradeFinding[] | Promise<readonly UpgradeFinding[]>> {
  /** A script for the observer, for what the API does not report: etcd, and the API server's own files. */
  probe?: Shell;
  /** The check is skipped if no node is drained. */
  ofDrains?: boolean;
  /** The probe runs on all control planes, because each API server has different data. */
  everywhere?: boolean;
}

export type UpgradeFinding = Omit<Finding, 'check'>;

export const finding = (severity: Finding['severity'], what: string, hint: string): UpgradeFinding => ({ severity, hosts: [], what, hint });
