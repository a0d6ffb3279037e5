import semver from 'semver';
import { versionsOn } from '../../components/declare.ts';
import { isNode, nodeTaints } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { runningOn } from '../../view/running.ts';
import type { Context } from '../context/context.ts';

/** As the API sees it: a node that is not registered yet is nobody's loss. */
export const isAway = (context: Context, { name }: Host): boolean => (registeredNodes(context)?.get(name)?.ready ?? 'True') !== 'True';

/** Whether its pods move elsewhere before a turn of it. */
export const isDrained = (context: Context, host: Host): boolean =>
  context.upgrading !== undefined && hasOthers(context, host) && changesMinor(context, host);

/** Whether another node can have its pods; with nowhere to go, they go on running through it. */
function hasOthers(context: Context, host: Host): boolean {
  const takesPods = (node: Host): boolean => nodeTaints(node).every(({ effect }) => effect === 'PreferNoSchedule');
  return context.cluster.hosts.some(
    (other) => other !== host && isNode(other) && !isAway(context, other) && (takesPods(other) || !takesPods(host)),
  );
}

function changesMinor(context: Context, host: Host): boolean {
  const runs = runningOn(context, host.name).versions.kubelet;
  return runs !== undefined && semver.minor(runs) !== semver.minor(versionsOn(context, host).kubelet);
}
