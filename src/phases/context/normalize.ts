import type { PodNetwork } from '../../components/pod-network.ts';
import { API_PORT, controlPlanes } from '../../components/topology.ts';
import { contains, has, isIPv4, networkOf, parseAddress, parseNetwork, rangeOf } from '../../config/addresses.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { nodeNameComplaint } from '../../config/syntax.ts';
import { interfaceWith, type Facts } from '../../facts/facts.ts';

export interface Normalized {
  /** Hosts have their final name, private address and interface, as far as the facts provide them. */
  cluster: Cluster;
  /** By final name. */
  facts: Readonly<Record<string, Facts>>;
  /** Networks that hosts report but nodeCidrs does not include. It has only the individual addresses of these hosts. */
  unlistedNetworks: readonly UnlistedNetwork[];
}

export interface UnlistedNetwork {
  host: string;
  network: string;
}

/**
 * Fills in what the cluster file leaves to discovery: names, private addresses and the interfaces for pod traffic. `facts` are keyed by the
 * host names as loaded; hosts without facts keep the file's values. Problems are reported by the preflight checks, not here. However,
 * values that a host reports are written to all other hosts, so only those that would be valid in the cluster file are accepted. Without
 * `network`, the pod network's interfaces and source addresses get no special treatment.
 */
export function normalize(cluster: Cluster, facts: Readonly<Record<string, Facts>>, network?: PodNetwork): Normalized {
  const names = normalizeNames(cluster.hosts, facts);
  const addressed = cluster.hosts.map((host) => {
    const privateAddress = host.privateAddress ?? privateAddressOf(host, facts[host.name]);
    return { ...host, name: names.get(host.name)!, ...(privateAddress === undefined ? {} : { privateAddress }) };
  });
  const places = addressed.flatMap(({ name, privateAddress: address }) =>
    address === undefined ? [] : [{ name, address, number: parseAddress(address) }],
  );
  const settled = Object.fromEntries(
    cluster.hosts.flatMap(({ name }) => (facts[name] === undefined ? [] : [[names.get(name)!, facts[name]]])),
  );
  const hosts = addressed.map((host) => {
    const own = settled[host.name];
    const device = host.interface ?? (own === undefined ? undefined : interfaceOf(host, { facts: own, places, network }));
    return { ...host, ...(device === undefined ? {} : { interface: device }) };
  });
  const derived =
    cluster.network.nodeCidrs.length > 0 ? undefined : networksOf(hosts, settled, previouslyAllowed({ ...cluster, hosts }, settled));
  const sources = hosts.flatMap((host) => network?.overlaySource?.(cluster, host, settled[host.name]) ?? []);
  const nodeCidrs = derived ? withOverlaySources(derived.nodeCidrs, sources) : cluster.network.nodeCidrs;
  return {
    cluster: { ...cluster, hosts, network: { ...cluster.network, nodeCidrs } },
    facts: settled,
    unlistedNetworks: derived?.unlistedNetworks ?? [],
  };
}

/** RFC 1918, plus RFC 6598, which cloud providers also use internally. */
const PRIVATE = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10'];
/** No cloud provider's subnet is wider. The limit keeps a host that reports a wider one from opening the firewalls too far. */
const WIDEST = 16;

/**
 * The networks of the nodes' private addresses. Every host's firewall allows these to reach etcd and the API, and the hosts themselves
 * report them, so only private networks no wider than a /16 are accepted. Otherwise, and for a host that was not read, only its own address
 * is allowed.
 */
function networksOf(
  hosts: readonly Host[],
  facts: Readonly<Record<string, Facts>>,
  before: readonly string[],
): { nodeCidrs: string[]; unlistedNetworks: readonly UnlistedNetwork[] } {
  const reported = hosts.flatMap(({ name, privateAddress: own }) => {
    const addresses = facts[name]?.interfaces.flatMap((device) => device.addresses) ?? [];
    const prefix = own && isIPv4(own) ? addresses.find(({ address }) => address === own)?.prefix : undefined;
    return prefix === undefined || prefix > 32 ? [] : [{ host: name, network: networkOf(`${own}/${prefix}`), own: own! }];
  });
  const networks = new Set([...reported.map(({ network }) => network), ...before].filter(counts));
  const wide = [...networks].flatMap((cidr) => parseNetwork(cidr) ?? []).filter(({ prefix }) => prefix < 32);
  const admitted = (own: string): boolean => networks.has(`${own}/32`) || wide.some((network) => has(network, parseAddress(own)));
  const alone = new Set(hosts.flatMap(({ privateAddress: own }) => (own && isIPv4(own) && !admitted(own) ? [`${own}/32`] : [])));
  return {
    nodeCidrs: [...networks, ...alone].sort(),
    unlistedNetworks: reported
      .filter(({ network, own }) => !networks.has(network) && alone.has(`${own}/32`))
      .map(({ host, network }) => ({ host, network })),
  };
}

/** Nodes accept overlay packets only from these networks, so they must include a node that sends from a second interface. */
function withOverlaySources(networks: readonly string[], sources: readonly string[]): string[] {
  const missing = sources.filter((address) => !networks.some((network) => contains(network, address)));
  return [...networks, ...new Set(missing.map((address) => `${address}/32`))].sort();
}

function counts(cidr: string): boolean {
  const [address, prefix] = cidr.split('/') as [string, string];
  return prefix === '32' || (Number(prefix) >= WIDEST && PRIVATE.some((range) => contains(range, address)));
}

/** If some hosts were not read, their networks are unknown, so all networks that a control plane already allows are kept. */
function previouslyAllowed(cluster: Cluster, facts: Readonly<Record<string, Facts>>): string[] {
  if (cluster.hosts.every(({ name }) => name in facts)) return [];
  const lists = controlPlanes(cluster).map(({ name }) => facts[name]?.firewall.admitted);
  return (lists.find((list) => list !== undefined) ?? [])
    .filter(({ cidr, port }) => port === API_PORT && cidr !== cluster.network.podCidr)
    .map(({ cidr }) => cidr);
}

/** The name that a host reports. An installed host keeps its original name even if its hostname has changed. */
export function claimedName(facts: Facts | undefined): string {
  return facts?.cluster?.host ?? facts?.hostname.toLowerCase() ?? '';
}

/**
 * If a reported name is not a valid node name, or is already used as a name or address in the file, the host keeps the name it was loaded
 * with. A preflight check then reports the problem.
 */
function normalizeNames(hosts: readonly Host[], facts: Readonly<Record<string, Facts>>): Map<string, string> {
  const taken = new Set(hosts.flatMap(({ name, address }) => [name, address]));
  return new Map(
    hosts.map(({ name, named }) => {
      const own = claimedName(facts[name]);
      const settled = named || taken.has(own) || nodeNameComplaint(own) !== undefined ? name : own;
      taken.add(settled);
      return [name, settled];
    }),
  );
}

function privateAddressOf({ address }: Host, facts: Facts | undefined): string | undefined {
  // 127.0.0.1 in the cluster file means the local machine; it is not an address that other hosts can use.
  if (isIPv4(address) && !address.startsWith('127.')) return address;
  if (facts === undefined) return undefined;
  // The default route may change (two DHCP interfaces, a VPN), so keep the installed address for as long as the host has it.
  const installed = facts.cluster?.address;
  if (installed !== undefined && isUsableNodeAddress(installed) && interfaceWith(facts, installed)) return installed;
  const way = facts.routes.find(({ destination }) => destination === 'default');
  if (way?.source !== undefined && isUsableNodeAddress(way.source)) return way.source;
  const usable = ({ addresses }: Facts['interfaces'][number]): string | undefined =>
    addresses.find((one) => isUsableNodeAddress(one.address))?.address;
  const first = facts.interfaces.find(({ name }) => name === way?.device);
  return (
    (first === undefined ? undefined : usable(first)) ??
    facts.interfaces
      .filter(({ up }) => up)
      .map(usable)
      .find((found) => found !== undefined)
  );
}

/** The same rules as for privateAddress in the cluster file, except that self-assigned (link-local) addresses are also rejected. */
function isUsableNodeAddress(address: string): boolean {
  return isIPv4(address) && !['loopback', 'unspecified', 'multicast', 'broadcast', 'linkLocal'].includes(rangeOf(address));
}

/** The address at which other hosts reach a host. `number` is undefined unless it is an IPv4 address. */
interface Place {
  name: string;
  address: string;
  number: number | undefined;
}

/**
 * The interface through which most other nodes are reached. On a tie, or if no other node is reachable, the one with the private address.
 */
function interfaceOf(
  host: Host,
  { facts, places, network }: { facts: Facts; places: readonly Place[]; network: PodNetwork | undefined },
): string | undefined {
  const own = interfaceWith(facts, host.privateAddress)?.name;
  // Ignore the pod network's routes: there is one for each other node, and they lead to pods, not nodes.
  const routes = facts.routes.filter(({ device }) => device === own || !network?.ownsInterface(device));
  // Most hosts route through a single interface.
  const devices = [...routes, ...Object.values(facts.routesTo)].map((route) => route?.device);
  if (own !== undefined && devices.every((device) => device === own || !isExternalDevice(device))) return own;
  const votes = new Map<string, number>();
  const way = ways(routes);
  const others = places.filter(({ name }) => name !== host.name);
  // If policy routing (such as Tailscale's) overrides the main table, that table cannot predict the routes that were not queried.
  const asked = others.filter(({ address }) => address in facts.routesTo);
  const isMain = asked.every(({ address, number }) => [undefined, 'lo', way(number)].includes(facts.routesTo[address]?.device));
  for (const { address, number } of isMain ? others : asked) {
    const device = facts.routesTo[address]?.device ?? way(number);
    if (isExternalDevice(device)) votes.set(device, (votes.get(device) ?? 0) + 1);
  }
  const most = Math.max(0, ...votes.values());
  const best = [...votes].filter(([, count]) => count === most).map(([device]) => device);
  return own !== undefined && (best.length === 0 || best.includes(own)) ? own : best[0];
}

const isExternalDevice = (device: string | undefined): device is string => device !== undefined && device !== '' && device !== 'lo';

/** Predicts the kernel's route for an address that was not queried, by longest prefix match. */
function ways(routes: Facts['routes']): (address: number | undefined) => string | undefined {
  const known = routes
    .flatMap(({ destination, device }) => {
      const network = destination === 'default' ? undefined : parseNetwork(destination);
      return network === undefined && destination !== 'default' ? [] : [{ network, device }];
    })
    .sort((a, b) => (b.network?.prefix ?? -1) - (a.network?.prefix ?? -1));
  return (address) => known.find(({ network }) => network === undefined || has(network, address))?.device;
}
