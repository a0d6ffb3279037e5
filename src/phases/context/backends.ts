import type { Host } from '../../config/cluster.ts';
import { runningOn } from '../../view/running.ts';
import type { Context } from './context.ts';
import { nodeOf } from './known-nodes.ts';

/** The backend that a host's flanneld runs, as it has told the API. Its file speaks where that does not answer, or the leases are in etcd. */
export const backendOf = (context: Context, host: Host): string | undefined =>
  nodeOf(context, host)?.backend ??
  (context.states[host.name]?.units['flanneld.service']?.active === 'active' ? runningOn(context, host.name).backend : undefined);

/** Whether its flanneld runs another backend than the cluster file has. */
export function hasOtherBackend(context: Context, host: Host): boolean {
  const { backend } = context.cluster.network.flannel;
  return (backendOf(context, host) ?? backend) !== backend;
}
