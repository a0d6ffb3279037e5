import { controlPlanes, isControlPlane } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { nodesFrom } from '../view/nodes.ts';
import { plannedHosts, type Context } from './context/context.ts';

/**
 * The control plane through which a run accesses the API and etcd: one whose API server responds, or else the first. Undefined if the plan
 * may not touch any of these.
 */
export function observerOf(context: Context): Host | undefined {
  const all = controlPlanes(context.cluster);
  if (context.observer !== undefined) return all.find(({ name }) => name === context.observer);
  const planned = plannedHosts(context).filter(isControlPlane);
  const responds = ({ name }: Host): boolean => nodesFrom(context.states[name]) !== undefined;
  return planned.find(responds) ?? planned.find((host) => host === all[0]);
}
