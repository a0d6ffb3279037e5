import type { UserAddon } from '../../addons/user-addon.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { isNode, nodeTaints } from '../../components/topology.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { oncePerContext, plannedHosts, type Context } from '../context/context.ts';

/** False while a new cluster cannot run the pods of add-ons, also after this run. Waiting for them would only time out. */
export const canRunPods = oncePerContext((context): boolean => !lacksWorkers(context) && !lacksNetwork(context));

/** Helm waits for a chart's hooks, so charts are left to a later apply, with the add-ons that depend on them. */
export function deferredAddons(context: Context): UserAddon[] {
  if (canRunPods(context)) return [];
  const all = context.userAddons ?? [];
  const deferred = new Set(all.filter(({ chart }) => chart !== undefined));
  for (const { set } of deferred) for (const other of all) if (other.dependsOn.includes(set.addon)) deferred.add(other);
  return [...deferred];
}

/** All nodes that accept ordinary pods are outside the limit, and have not joined yet. */
function lacksWorkers(context: Context): boolean {
  const planned = new Set(plannedHosts(context));
  const workers = context.cluster.hosts.filter(
    (host) => isNode(host) && nodeTaints(host).every(({ effect }) => effect === 'PreferNoSchedule'),
  );
  return workers.length > 0 && !workers.some((host) => planned.has(host) || registeredNodes(context)?.has(host.name));
}

/** The user has yet to install a pod network. An add-on that brings one has pods in the host's network. */
function lacksNetwork(context: Context): boolean {
  if (podNetworkOf(context).daemon !== undefined) return false;
  if ([...(registeredNodes(context)?.values() ?? [])].some(({ ready }) => ready === 'True')) return false;
  return !context.userAddons?.some(({ set }) => set.entries.some(({ json }) => json.includes('"hostNetwork":true')));
}
