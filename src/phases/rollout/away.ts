import semver from 'semver';
import { versionsOn } from '../../components/declare.ts';
import { isNode, nodeTaints } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { taintText } from '../../config/taints.ts';
import { runningOn } from '../../view/running.ts';
import type { Context } from '../context/context.ts';
import { nodeOf } from '../context/known-nodes.ts';

/** As the API sees it: a node that is not registered yet is nobody's loss. */
export const isAway = (context: Context, host: Host): boolean => (nodeOf(context, host)?.ready ?? 'True') !== 'True';

/** Whether its pods move elsewhere before a turn of it. */
export const isDrained = (context: Context, host: Host): boolean =>
  context.upgrading !== undefined && hasOthers(context, host) && changesMinor(context, host);

/** Whether another node can have its pods; with nowhere to go, they go on running through it. */
function hasOthers(context: Context, host: Host): boolean {
  // What was tainted by hand may have pods from before.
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

/** By somebody who means it to stay so. */
function isCordoned(context: Context, host: Host): boolean {
  const node = nodeOf(context, host);
  return node !== undefined && node.cordoned && !node.cordonedByUs;
}

const writtenTaints = (host: Host): string[] => nodeTaints(host).map(taintText);

/** By the cluster file, or by hand. Kubernetes' own taints come and go with what a node is like at the moment. */
function hardTaints(context: Context, host: Host): string[] {
  const found = nodeOf(context, host)?.taints ?? [];
  return [...writtenTaints(host), ...found].filter(
    (taint) => !taint.startsWith('node.kubernetes.io/') && !taint.endsWith(':PreferNoSchedule'),
  );
}

/** Whether its kubelet gets another minor. */
export function changesMinor(context: Context, host: Host): boolean {
  const runs = runningOn(context, host.name).versions.kubelet;
  return runs !== undefined && semver.minor(runs) !== semver.minor(versionsOn(context, host).kubelet);
}
