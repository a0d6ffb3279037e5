import { endpointOf, podNetworkOf } from '../components/provider.ts';
import { isEtcdMember } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import type { Desired } from '../engine/step.ts';
import { isBare, plannedHosts, wasRead, type Context } from './context/context.ts';
import { memberLists } from './control-plane.ts';

export const apiEndpoint: Phase<Context> = {
  id: 'api-endpoint',
  title: 'API endpoint on every node',
  summary:
    'Starts the load balancer through which a node reaches all API servers; or waits for the external one named in the cluster file.',
  plan(context) {
    const endpoint = endpointOf(context);
    const former = context.providers.flatMap((other) => (other.kind === 'endpoint' && other !== endpoint ? other : []));
    return [...endpoint.plan(context), ...former.flatMap(({ uninstall }) => uninstall?.(context) ?? [])];
  },
};

/** Like `apiEndpoint`, but also updates the API server list on every other host that was read. The rest get it with the next apply. */
export const everyApiEndpoint: Phase<Context> = {
  ...apiEndpoint,
  plan(context) {
    const others = context.cluster.hosts.filter((host) => wasRead(context, host) && !plannedHosts(context).includes(host));
    return [...apiEndpoint.plan(context), ...endpointLists(context, { hosts: others, changed: plannedHosts(context) })];
  },
};

/**
 * Updates only the lists of control planes and etcd members on `hosts`. Certificates and everything else are left to apply. `changed`: the
 * hosts that are joining or leaving.
 */
export function endpointLists(context: Context, { hosts, changed }: { hosts: readonly Host[]; changed: readonly Host[] }): Desired[] {
  // A host that is not installed yet gets its lists during installation.
  const installed = hosts.filter((host) => !isBare(context, host));
  const limited = { ...context, limit: installed.map(({ name }) => name), keepsCertificates: true };
  const changesEtcd = changed.some(isEtcdMember);
  return [
    ...(changesEtcd ? memberLists(limited).map(standalone) : []),
    ...(endpointOf(context).updateServers?.(limited, context) ?? []),
    ...(changesEtcd ? (podNetworkOf(context).afterEtcdChange?.(limited) ?? []).map(standalone) : []),
  ];
}

/** Adapts a step to a plan without the phases that it normally depends on, because the host already has their results. */
export const standalone = ({ needs = [], after = [], ...step }: Desired): Desired => ({ ...step, after: [...needs, ...after] });
