import { podNetworkOf } from '../../components/provider.ts';
import { apiServiceAddress, isNode, isProxyInterface } from '../../components/topology.ts';
import { contains, overlaps, parseNetwork } from '../../config/addresses.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, perHost, type PreflightCheck, type PreflightFinding } from './preflight.ts';

/** The pod and Service CIDRs must not overlap other networks: an address in them is unreachable from pods, or captures their traffic. */
export const networks: PreflightCheck = {
  id: 'networks',
  title: 'The pod and Service CIDRs are not already in use',
  run(context) {
    const { podCidr, serviceCidr } = context.cluster.network;
    const nodes = new Set(context.cluster.hosts.flatMap(({ privateAddress }) => privateAddress ?? []));
    const { daemon, ownsInterface } = podNetworkOf(context);
    const isClusters = (name: string): boolean => ownsInterface(name) || isProxyInterface(name);
    // A network that the user has installed may have any interfaces and routes.
    const isInUse = (facts: Facts): boolean => daemon === undefined && isOurs(facts);
    return perHost(context, (host, facts) => [
      ...(isInUse(facts) ? [] : collisions({ field: 'network.podCidr', cidr: podCidr, host: host.name, facts, nodes, isClusters })),
      ...collisions({ field: 'network.serviceCidr', cidr: serviceCidr, host: host.name, facts, nodes, isClusters }),
      isNode(host) ? withoutWay(host.name, { cluster: context.cluster, facts }) : undefined,
      isNode(host) ? detour(host, { podCidr, facts }) : undefined,
    ]);
  },
};

/** The kernel needs a route to a Service address before the packet is redirected to a pod. Where that route leads does not matter. */
function withoutWay(host: string, { cluster, facts }: { cluster: Cluster; facts: Facts }): PreflightFinding | undefined {
  const service = apiServiceAddress(cluster);
  if (!(service in facts.routesTo) || facts.routesTo[service] !== undefined) return undefined;
  return finding(isOurs(facts) ? 'warning' : 'error', host, {
    what: `it has no default route, without which it reaches no Service (network.serviceCidr ${cluster.network.serviceCidr})`,
    hint: 'Any default route works, even a dummy one: ip route add default dev INTERFACE metric 4000, and the same in its network configuration.',
  });
}

/** Finds a policy routing rule that bypasses the main table, the only one with routes to pods. */
function detour({ name, privateAddress }: Host, { podCidr, facts }: { podCidr: string; facts: Facts }): PreflightFinding | undefined {
  const found = facts.detours?.find(({ from }) => from === privateAddress);
  if (found === undefined) return undefined;
  // Without a default route, the main table may be consulted first and just have no matching route until pods exist.
  const isSure = !isOurs(facts) && facts.routes.some(({ destination }) => destination === 'default');
  return finding(isSure ? 'error' : 'warning', name, {
    what: `a routing rule sends traffic from ${found.from} through table ${found.table}: pods would get no replies from their node`,
    hint: `Put a rule before it: ip rule add to ${podCidr} lookup main pref 1, and the same in its network configuration.`,
  });
}

interface Question {
  field: string;
  cidr: string;
  host: string;
  facts: Facts;
  /** Private addresses of all hosts. */
  nodes: ReadonlySet<string>;
  /** Whether the pod network or kube-proxy creates an interface with this name. */
  isClusters(name: string): boolean;
}

function collisions({ field, cidr, host, facts, nodes, isClusters }: Question): PreflightFinding[] {
  if (parseNetwork(cidr) === undefined) return [];
  const hint = `Choose another ${field} in the cluster file; it cannot be changed later.`;
  const error = (what: string): PreflightFinding => finding('error', host, { what: `${what} is inside ${field} ${cidr}`, hint });
  const ours = isOurs(facts);

  const left = ours
    ? []
    : facts.interfaces.filter((one) => isClusters(one.name) && one.addresses.some(({ address }) => contains(cidr, address)));
  if (left.length > 0)
    return left.map(({ name }) =>
      finding('error', host, {
        what: `${name} is left over from another installation, with an address in ${field} ${cidr}`,
        hint: `Remove it: ip link delete ${name}.`,
      }),
    );

  const own = facts.interfaces.flatMap(({ name, addresses }) =>
    ours && isClusters(name) ? [] : addresses.filter(({ address }) => contains(cidr, address)).map(({ address }) => ({ name, address })),
  );
  if (own.length > 0) return own.map(({ name, address }) => error(`its own address ${address} (${name})`));

  const servers = facts.resolvConf.nameservers.filter((server) => contains(cidr, server));
  if (servers.length > 0) return servers.map((server) => error(`its name server ${server}`));

  const size = parseNetwork(cidr)!.prefix;
  const routes = facts.routes.filter(({ destination, device, via }) => {
    if (destination === 'default' || parseNetwork(destination) === undefined || !overlaps(cidr, destination)) return false;
    // On an installed host, the pod network's own routes lead to its interface, to another node, or to a blackhole.
    const isBlackhole = device === '' && destination === cidr && field === 'network.podCidr';
    return !(ours && (isClusters(device) || isBlackhole || (via !== undefined && nodes.has(via))));
  });
  return routes.map(({ destination, device }) => {
    const where = `its route to ${destination}${device === '' ? '' : ` (${device})`}`;
    if (parseNetwork(destination)!.prefix >= size) return error(where);
    return finding('warning', host, {
      what: `${where} covers ${field} ${cidr}: hosts in that range cannot be reached from this cluster`,
      hint: `If there are such hosts, choose another ${field} in the cluster file; it cannot be changed later.`,
    });
  });
}
