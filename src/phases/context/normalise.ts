import { overlaySource } from '../../components/forwarding.ts';
import { API_PORT, controlPlanes, isOfPodNetwork } from '../../components/topology.ts';
import { contains, has, isIPv4, networkOf, parseAddress, parseNetwork, rangeOf } from '../../config/addresses.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { nodeNameComplaint } from '../../config/syntax.ts';
import { interfaceWith, type Facts } from '../../facts/facts.ts';

export interface Normalised {
  /** Hosts have their final name, a private address and an interface, as far as facts tell. */
  cluster: Cluster;
  /** By final name. */
  facts: Readonly<Record<string, Facts>>;
  /** Networks that hosts report and nodeCidrs does not have: only the addresses of these hosts are in it. */
  unadmitted: readonly Unadmitted[];
}

export interface Unadmitted {
  host: string;
  network: string;
}

/**
 * Fills in what the cluster file leaves to the hosts: names, private addresses and flannel's interfaces. `facts` are keyed by the hosts' names as
 * loaded; hosts without facts keep what the file says. Nothing is judged here: that is for the preflight checks. But what hosts say of themselves
 * is written to all others, so nothing is taken from them that the file could not say.
 */
export function normalise(cluster: Cluster, facts: Readonly<Record<string, Facts>>): Normalised {
  const names = normaliseNames(cluster.hosts, facts);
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
    const device = host.interface ?? (own === undefined ? undefined : interfaceOf(host, { facts: own, places }));
    return { ...host, ...(device === undefined ? {} : { interface: device }) };
  });
  const derived =
    cluster.network.nodeCidrs.length > 0 ? undefined : networksOf(hosts, settled, admittedBefore({ ...cluster, hosts }, settled));
  const nodeCidrs = derived ? withOverlaySources(derived.nodeCidrs, { ...cluster, hosts }, settled) : cluster.network.nodeCidrs;
  return {
    cluster: { ...cluster, hosts, network: { ...cluster.network, nodeCidrs } },
    facts: settled,
    unadmitted: derived?.unadmitted ?? [],
  };
}

/** RFC 1918, and RFC 6598, which providers use inside as well. */
const PRIVATE = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10'];
/** No provider's subnet is wider, and it keeps a host that claims more from opening more than its surroundings. */
const WIDEST = 16;

/**
 * Where the nodes live: the networks of their private addresses. Whoever is in them is admitted to etcd and the API by every host's firewall, and
 * it is the hosts that tell: so only a network that is private counts, and no host's claim counts for more than a /16. Otherwise, and where a host
 * was not asked, its address alone counts.
 */
function networksOf(
  hosts: readonly Host[],
  facts: Readonly<Record<string, Facts>>,
  before: readonly string[],
): { nodeCidrs: string[]; unadmitted: readonly Unadmitted[] } {
  const told = hosts.flatMap(({ name, privateAddress: own }) => {
    const addresses = facts[name]?.interfaces.flatMap((device) => device.addresses) ?? [];
    const prefix = own && isIPv4(own) ? addresses.find(({ address }) => address === own)?.prefix : undefined;
    return prefix === undefined || prefix > 32 ? [] : [{ host: name, network: networkOf(`${own}/${prefix}`), own: own! }];
  });
  const networks = new Set([...told.map(({ network }) => network), ...before].filter(counts));
  const wide = [...networks].flatMap((cidr) => parseNetwork(cidr) ?? []).filter(({ prefix }) => prefix < 32);
  const admitted = (own: string): boolean => networks.has(`${own}/32`) || wide.some((network) => has(network, parseAddress(own)));
  const alone = new Set(hosts.flatMap(({ privateAddress: own }) => (own && isIPv4(own) && !admitted(own) ? [`${own}/32`] : [])));
  return {
    nodeCidrs: [...networks, ...alone].sort(),
    unadmitted: told
      .filter(({ network, own }) => !networks.has(network) && alone.has(`${own}/32`))
      .map(({ host, network }) => ({ host, network })),
  };
}

/** Nodes accept overlay packets only from these networks, so they must include a node that sends from a second interface. */
function withOverlaySources(networks: readonly string[], cluster: Cluster, facts: Readonly<Record<string, Facts>>): string[] {
  const sources = cluster.hosts.flatMap((host) => overlaySource(cluster, host, facts[host.name]) ?? []);
  const missing = sources.filter((address) => !networks.some((network) => contains(network, address)));
  return [...networks, ...new Set(missing.map((address) => `${address}/32`))].sort();
}

function counts(cidr: string): boolean {
  const [address, prefix] = cidr.split('/') as [string, string];
  return prefix === '32' || (Number(prefix) >= WIDEST && PRIVATE.some((range) => contains(range, address)));
}

/** Where some hosts were not read, nobody knows which networks are theirs: all that a control plane admits so far stay. */
function admittedBefore(cluster: Cluster, facts: Readonly<Record<string, Facts>>): string[] {
  if (cluster.hosts.every(({ name }) => name in facts)) return [];
  const lists = controlPlanes(cluster).map(({ name }) => facts[name]?.firewall.admitted);
  return (lists.find((list) => list !== undefined) ?? [])
    .filter(({ cidr, port }) => port === API_PORT && cidr !== cluster.network.podCidr)
    .map(({ cidr }) => cidr);
}

/** What a host says that it is called. One that was installed stays what it was, whatever its hostname is since. */
export function claimedName(facts: Facts | undefined): string {
  return facts?.cluster?.host ?? facts?.hostname.toLowerCase() ?? '';
}

/**
 * A name that is taken already, be it as a name or an address in the file, or cannot be a node's, leaves the host under the
 * name it was loaded with, for the check that reports it.
 */
function normaliseNames(hosts: readonly Host[], facts: Readonly<Record<string, Facts>>): Map<string, string> {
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
  // Somebody who names this very machine 127.0.0.1 means the machine, not an address for the others.
  if (isIPv4(address) && !address.startsWith('127.')) return address;
  if (facts === undefined) return undefined;
  // The default route may change, as between two interfaces with leases, or with a VPN: the host stays where it is for as long as it has that address.
  const installed = facts.cluster?.address;
  if (installed !== undefined && canBeANodes(installed) && interfaceWith(facts, installed)) return installed;
  const way = facts.routes.find(({ destination }) => destination === 'default');
  if (way?.source !== undefined && canBeANodes(way.source)) return way.source;
  const usable = ({ addresses }: Facts['interfaces'][number]): string | undefined =>
    addresses.find((one) => canBeANodes(one.address))?.address;
  const first = facts.interfaces.find(({ name }) => name === way?.device);
  return (
    (first === undefined ? undefined : usable(first)) ??
    facts.interfaces
      .filter(({ up }) => up)
      .map(usable)
      .find((found) => found !== undefined)
  );
}

/** As the file's privateAddress; what is given by nobody (link-local) is left out too. */
function canBeANodes(address: string): boolean {
  return isIPv4(address) && !['loopback', 'unspecified', 'multicast', 'broadcast', 'linkLocal'].includes(rangeOf(address));
}

/** Where a host is reached by the others; no number for what is no IPv4 address. */
interface Place {
  name: string;
  address: string;
  number: number | undefined;
}

/**
 * The interface by which most of the other nodes are reached; on a draw the one with the private address. A host without others, or whose
 * others are out of reach, uses the one with the private address.
 */
function interfaceOf(host: Host, { facts, places }: { facts: Facts; places: readonly Place[] }): string | undefined {
  const own = interfaceWith(facts, host.privateAddress)?.name;
  // A node has one route to the pods of each other node, and none of them leads to a node.
  const routes = facts.routes.filter(({ device }) => device === own || !isOfPodNetwork(device));
  // Most hosts have no other way out.
  const devices = [...routes, ...Object.values(facts.routesTo)].map((route) => route?.device);
  if (own !== undefined && devices.every((device) => device === own || !leadsOut(device))) return own;
  const votes = new Map<string, number>();
  const way = ways(routes);
  const others = places.filter(({ name }) => name !== host.name);
  // Where the kernel goes another way than the main table, as by the rules of Tailscale, that table says nothing of those that it was not asked about.
  const asked = others.filter(({ address }) => address in facts.routesTo);
  const isMain = asked.every(({ address, number }) => [undefined, 'lo', way(number)].includes(facts.routesTo[address]?.device));
  for (const { address, number } of isMain ? others : asked) {
    const device = facts.routesTo[address]?.device ?? way(number);
    if (leadsOut(device)) votes.set(device, (votes.get(device) ?? 0) + 1);
  }
  const most = Math.max(0, ...votes.values());
  const best = [...votes].filter(([, count]) => count === most).map(([device]) => device);
  return own !== undefined && (best.length === 0 || best.includes(own)) ? own : best[0];
}

const leadsOut = (device: string | undefined): device is string => device !== undefined && device !== '' && device !== 'lo';

/** What the kernel would do, for an address that it was not asked about: the longest prefix wins. */
function ways(routes: Facts['routes']): (address: number | undefined) => string | undefined {
  const known = routes
    .flatMap(({ destination, device }) => {
      const network = destination === 'default' ? undefined : parseNetwork(destination);
      return network === undefined && destination !== 'default' ? [] : [{ network, device }];
    })
    .sort((a, b) => (b.network?.prefix ?? -1) - (a.network?.prefix ?? -1));
  return (address) => known.find(({ network }) => network === undefined || has(network, address))?.device;
}
