import { apiServiceAddress, isOfPodNetwork, isNode } from '../../components/topology.ts';
import { contains, overlaps, parseNetwork } from '../../config/addresses.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, perHost, type PreflightCheck, type PreflightFinding } from './preflight.ts';

/** Pods and Services take their networks from everything else: what has an address there is out of their reach, or takes their packets. */
export const networks: PreflightCheck = {
  id: 'networks',
  title: 'The pod and Service CIDRs are not already in use',
  run(context) {
    const { podCidr, serviceCidr } = context.cluster.network;
    const nodes = new Set(context.cluster.hosts.flatMap(({ privateAddress }) => privateAddress ?? []));
    return perHost(context, (host, facts) => [
      ...collisions({ field: 'network.podCidr', cidr: podCidr, host: host.name, facts, nodes }),
      ...collisions({ field: 'network.serviceCidr', cidr: serviceCidr, host: host.name, facts, nodes }),
      isNode(host) ? withoutWay(host.name, { cluster: context.cluster, facts }) : undefined,
      isNode(host) ? detour(host, { podCidr, facts }) : undefined,
    ]);
  },
};

/** The kernel looks for a way before anybody leads the packet to a pod; where that way goes does not matter. */
function withoutWay(host: string, { cluster, facts }: { cluster: Cluster; facts: Facts }): PreflightFinding | undefined {
  const service = apiServiceAddress(cluster);
  if (!(service in facts.routesTo) || facts.routesTo[service] !== undefined) return undefined;
  return finding(isOurs(facts) ? 'warning' : 'error', host, {
    what: `it has no default route, without which it reaches no Service (network.serviceCidr ${cluster.network.serviceCidr})`,
    hint: 'Any default route works, even a dummy one: ip route add default dev INTERFACE metric 4000, and the same in its network configuration.',
  });
}

/** The routes to pods are in the main table alone. */
function detour({ name, privateAddress }: Host, { podCidr, facts }: { podCidr: string; facts: Facts }): PreflightFinding | undefined {
  const found = facts.detours?.find(({ from }) => from === privateAddress);
  if (found === undefined) return undefined;
  // Without a default route the main table may have been asked first, and have no answer until there are pods.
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
}

function collisions({ field, cidr, host, facts, nodes }: Question): PreflightFinding[] {
  if (parseNetwork(cidr) === undefined) return [];
  const hint = `Choose another ${field} in the cluster file; it cannot be changed later.`;
  const error = (what: string): PreflightFinding => finding('error', host, { what: `${what} is inside ${field} ${cidr}`, hint });
  const ours = isOurs(facts);

  const left = ours
    ? []
    : facts.interfaces.filter((one) => isOfPodNetwork(one.name) && one.addresses.some(({ address }) => contains(cidr, address)));
  if (left.length > 0)
    return left.map(({ name }) =>
      finding('error', host, {
        what: `${name} is left over from another installation, with an address in ${field} ${cidr}`,
        hint: `Remove it: ip link delete ${name}.`,
      }),
    );

  const own = facts.interfaces.flatMap(({ name, addresses }) =>
    ours && isOfPodNetwork(name)
      ? []
      : addresses.filter(({ address }) => contains(cidr, address)).map(({ address }) => ({ name, address })),
  );
  if (own.length > 0) return own.map(({ name, address }) => error(`its own address ${address} (${name})`));

  const servers = facts.resolvConf.nameservers.filter((server) => contains(cidr, server));
  if (servers.length > 0) return servers.map((server) => error(`its name server ${server}`));

  const size = parseNetwork(cidr)!.prefix;
  const routes = facts.routes.filter(({ destination, device, via }) => {
    if (destination === 'default' || parseNetwork(destination) === undefined || !overlaps(cidr, destination)) return false;
    // Of a cluster that is already there: flannel's routes lead over its interface, or (host-gw) over another node, or (behind that of wireguard) nowhere.
    const isBlackhole = device === '' && destination === cidr && field === 'network.podCidr';
    return !(ours && (isOfPodNetwork(device) || isBlackhole || (via !== undefined && nodes.has(via))));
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
