import { flannelLinks } from '../../components/flanneld.ts';
import type { Host } from '../../config/cluster.ts';
import { runningOn } from '../../view/running.ts';
import { oncePerContext, type Context } from './context.ts';
import { nodeOf } from './known-nodes.ts';

/** The backend that a host's flanneld runs, as it has told the API. Its file speaks where that does not answer, or the leases are in etcd. */
const backendOf = (context: Context, host: Host): string | undefined =>
  nodeOf(context, host)?.backend ??
  (context.states[host.name]?.units['flanneld.service']?.active === 'active' ? runningOn(context, host.name).backend : undefined);

/** Nodes of the cluster file whose flanneld runs another backend than the file has. */
export const nodesOfOtherBackends = oncePerContext((context): string[] => {
  const { backend } = context.cluster.network.flannel;
  return context.cluster.hosts.flatMap((host) => ((backendOf(context, host) ?? backend) === backend ? [] : [host.name]));
});

const isBackend = (name: string): name is keyof typeof flannelLinks => Object.hasOwn(flannelLinks, name);

/** The same context for a verb that leaves the pod network alone: with the backend that all nodes run, where no apply has brought that of the cluster file yet. */
export function keepingBackend(context: Context): Context {
  const { cluster } = context;
  const { network } = cluster;
  const [backend, ...others] = new Set(cluster.hosts.flatMap((host) => backendOf(context, host) ?? []));
  if (backend === undefined || backend === network.flannel.backend || others.length > 0 || !isBackend(backend)) return context;
  return { ...context, cluster: { ...cluster, network: { ...network, flannel: { ...network.flannel, backend } } } };
}
