import semver from 'semver';
import { versionsOn } from '../../components/declare.ts';
import { isNode, nodeTaints } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { taintText } from '../../config/taints.ts';
import { runningOn } from '../../view/running.ts';
import type { Context } from '../context/context.ts';
import { upgradeOf } from '../context/intent.ts';
import { nodeOf } from '../context/known-nodes.ts';
import type { DrainOptions } from '../steps/drain.ts';

/** Whether the API reports the node as not ready. A node that has not registered yet does not count as unavailable. */
export const isAway = (context: Context, host: Host): boolean => (nodeOf(context, host)?.ready ?? 'True') !== 'True';

/** Which nodes a rolling update drains, and how. */
export interface DrainPolicy extends DrainOptions {
  /** The verb, which is recorded on the cordoned node. */
  reason: string;
  /** Default: all nodes. */
  only?(host: Host): boolean;
}

export const isDrainedBy = (context: Context, policy: DrainPolicy | undefined, host: Host): boolean =>
  policy !== undefined && isNode(host) && (policy.only?.(host) ?? true) && hasOthers(context, host);

/**
 * The kubelet needs an empty node for a minor upgrade, but not for a patch. Undefined outside an upgrade.
 *
 * @see https://kubernetes.io/releases/version-skew-policy/#kubelet
 */
export function upgradeDrain(context: Context): DrainPolicy | undefined {
  const upgrade = upgradeOf(context);
  if (upgrade === undefined) return undefined;
  const { force, timeout } = upgrade;
  return { reason: 'upgrade', force, timeout, only: (host) => changesMinor(context, host) };
}

/** Whether an upgrade would drain the node. */
export const isDrained = (context: Context, host: Host): boolean => isDrainedBy(context, upgradeDrain(context), host);

/** Whether another node can take its pods. If none can, they keep running instead of being evicted. */
function hasOthers(context: Context, host: Host): boolean {
  // A node that was tainted manually may have older pods that do not tolerate the taint.
  const tolerated = writtenTaints(host);
  return context.cluster.hosts.some(
    (other) =>
      other !== host &&
      isNode(other) &&
      !isAway(context, other) &&
      !isCordoned(context, other) &&
      hardTaints(context, other).every((taint) => tolerated.includes(taint)),
  );
}

/** Whether the node was cordoned by an administrator, not temporarily by Slipway. */
function isCordoned(context: Context, host: Host): boolean {
  const node = nodeOf(context, host);
  return node !== undefined && node.cordoned && !node.cordonedByUs;
}

const writtenTaints = (host: Host): string[] => nodeTaints(host).map(taintText);

/** Taints from the cluster file or set manually. Kubernetes' own taints are ignored, because they follow the node's momentary condition. */
function hardTaints(context: Context, host: Host): string[] {
  const found = nodeOf(context, host)?.taints ?? [];
  return [...writtenTaints(host), ...found].filter(
    (taint) => !taint.startsWith('node.kubernetes.io/') && !taint.endsWith(':PreferNoSchedule'),
  );
}

/** Whether the host's kubelet changes its minor version. */
export function changesMinor(context: Context, host: Host): boolean {
  const runs = runningOn(context, host.name).versions.kubelet;
  return runs !== undefined && semver.minor(runs) !== semver.minor(versionsOn(context, host).kubelet);
}
