import { SlipwayError } from '../../base/errors.ts';
import { contains, isIPv4, networkOf, overlaps, parseNetwork, rangeOf } from '../../config/addresses.ts';
import type { Facts } from '../../facts/facts.ts';
import { keyOf, type HostEntry } from './hosts-input.ts';

/** An address of a host in a network. */
export interface Place {
  address: string;
  interface: string;
}

/** The interface is optional, because host lists do not name one. */
export type NodePlace = Pick<Place, 'address'> & Partial<Place>;

/** Bridges and tunnels of virtual machines, containers and other clusters. */
const VIRTUAL = /^(lo|docker|br-|veth|virbr|cni|flannel|cali|cilium|kube|tunl|vxlan|podman|lxc|lxd)/;

/** The IPv4 networks that a host is in, other than virtual ones. */
function networksOf(facts: Facts): { cidr: string; place: Place }[] {
  return facts.interfaces
    .filter(({ name, up }) => up && !VIRTUAL.test(name))
    .flatMap(({ name, addresses }) =>
      addresses
        .filter(({ address }) => isIPv4(address) && !['loopback', 'linkLocal'].includes(rangeOf(address)))
        .map(({ address, prefix }, _, all) => {
          const place = { address, interface: name };
          return {
            cidr: (prefix === 32 && all.length === 1 ? routedTo(facts, place) : undefined) ?? networkOf(`${address}/${prefix}`),
            place,
          };
        }),
    );
}

/** Some cloud providers assign a /32 address, plus a route to the network that contains it. */
const routedTo = ({ routes }: Facts, place: Place): string | undefined =>
  routes.find(
    ({ destination, device }) =>
      device === place.interface && destination !== 'default' && !destination.endsWith('/32') && contains(destination, place.address),
  )?.destination;

export interface SharedNetwork {
  cidr: string;
  /** By host, in the order given. */
  places: readonly Place[];
}

/** The networks in which every host has a distinct address. */
export function sharedNetworks(all: readonly Facts[]): SharedNetwork[] {
  const [first, ...others] = all.map(networksOf);
  if (first === undefined) return [];
  return first.flatMap(({ cidr, place }) => {
    const places = [place, ...others.map((networks) => networks.find((network) => network.cidr === cidr)?.place)];
    if (places.some((one) => one === undefined)) return [];
    const complete = places as Place[];
    return new Set(complete.map(({ address }) => address)).size === complete.length && parseNetwork(cidr)!.prefix < 32
      ? [{ cidr, places: complete }]
      : [];
  });
}

/** A host's address in a network that the user named. */
function placeIn(facts: Facts, cidr: string): Place | undefined {
  return networksOf(facts).find(({ place }) => contains(cidr, place.address))?.place;
}

/** Whether the host has the address on one of its interfaces; names count as present. */
function hasAddress(facts: Facts, address: string): boolean {
  return !isIPv4(address) || facts.interfaces.some(({ addresses }) => addresses.some((one) => one.address === address));
}

/** Whether packets to the address may cross the internet. */
function isPublic(address: string): boolean {
  return isIPv4(address) && !['private', 'carrierGradeNat', 'loopback', 'linkLocal'].includes(rangeOf(address));
}

/** The host's default source address, with its interface. */
function ownPlace(facts: Facts): Place | undefined {
  const way = facts.routes.find(({ destination }) => destination === 'default');
  const places = networksOf(facts).map(({ place }) => place);
  return places.find(({ address }) => address === way?.source) ?? places.find((place) => place.interface === way?.device) ?? places[0];
}

const POD_NETWORKS = ['10.244.0.0/16', '10.42.0.0/16', '172.24.0.0/16', '192.168.128.0/17'];
const LARGE_POD_NETWORKS = ['10.128.0.0/10', '172.16.0.0/12', '10.0.0.0/10'];
const SERVICE_NETWORKS = ['10.96.0.0/16', '10.43.0.0/16', '172.31.0.0/16', '192.168.64.0/18'];

export interface ClusterNetworks {
  podCidr: string;
  serviceCidr: string;
}

/** The networks that hosts are in, or have a route to. */
function takenBy(all: readonly Facts[]): string[] {
  return [
    ...all.flatMap((facts) => networksOf(facts).map(({ cidr }) => cidr)),
    // Ignore routes left by an earlier cluster: they are removed with it.
    ...all.flatMap(({ routes }) =>
      routes
        .filter(({ device }) => !/^(cni|flannel)/.test(device))
        .map(({ destination }) => (isIPv4(destination) ? `${destination}/32` : destination)),
    ),
  ].filter((cidr) => (parseNetwork(cidr)?.prefix ?? 0) > 0);
}

/** Explains whether a pod or Service CIDR conflicts with the hosts' routes. */
export function whyNetwork(cidr: string, all: readonly Facts[]): string {
  if (all.length === 0) return 'No host was checked.';
  const other = takenBy(all).find((taken) => overlaps(cidr, taken));
  return other === undefined ? 'No host has a route into it.' : `It overlaps ${other}, to which a host has a route.`;
}

/**
 * Chooses pod and Service CIDRs that overlap neither the hosts' routes nor their `addresses`, with capacity for twice as many hosts.
 * Prefers the defaults.
 */
export function chooseNetworks(all: readonly Facts[], hosts: number, addresses: readonly string[] = []): ClusterNetworks {
  const taken = takenBy(all);
  const isFree = (cidr: string): boolean =>
    !taken.some((other) => overlaps(cidr, other)) && !addresses.some((address) => contains(cidr, address));
  const spaceFor = (nodes: number): string | undefined =>
    [...POD_NETWORKS, ...LARGE_POD_NETWORKS].find((cidr) => 2 ** (24 - parseNetwork(cidr)!.prefix) >= nodes && isFree(cidr));
  const podCidr = spaceFor(hosts * 2) ?? spaceFor(hosts) ?? POD_NETWORKS[0]!;
  const serviceCidr = SERVICE_NETWORKS.find((cidr) => isFree(cidr) && !overlaps(cidr, podCidr)) ?? SERVICE_NETWORKS[0]!;
  return { podCidr, serviceCidr };
}

interface Known {
  key: string;
  address: string;
  facts: Facts;
}

/** The hosts that were checked. `address` is the one that SSH uses. */
function lookedAt(hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): Known[] {
  return hosts.flatMap((host) => {
    const own = facts.get(keyOf(host));
    return own === undefined ? [] : [{ key: keyOf(host), address: host.address, facts: own }];
  });
}

/** The candidates for the node network: the networks that all checked hosts share. */
export function nodeNetworks(hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): SharedNetwork[] {
  return sharedNetworks(lookedAt(hosts, facts).map((host) => host.facts));
}

/** Whether the SSH address is not on the host itself, as with port forwarding or NAT. */
const isStrange = ({ address, facts }: Known): boolean => isIPv4(address) && (address.startsWith('127.') || !hasAddress(facts, address));

/** A node's default address: the SSH address if the host has it, otherwise the address of the default route. */
const usualAddress = (host: Known): string | undefined =>
  isIPv4(host.address) && !isStrange(host) ? host.address : ownPlace(host.facts)?.address;

/** Why the default addresses are unsuitable for nodes, if they are. */
function usualFault(known: readonly Known[]): string | undefined {
  const usual = known.flatMap((host) => usualAddress(host) ?? []);
  const seen = new Set<string>();
  const twice = usual.find((address) => seen.has(address) || !seen.add(address));
  if (twice !== undefined) return `several nodes have the address ${twice}`;
  const open = usual.find(isPublic);
  return open === undefined ? undefined : `a node has the public address ${open}`;
}

/**
 * Suggests the node network. Returns `''` for the default addresses, unless they are public or duplicated and there is a better network, or
 * the SSH addresses are not on the hosts themselves.
 */
export function proposeNodeNetwork(hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): string {
  if (listsPrivateAddresses(hosts)) return '';
  const known = lookedAt(hosts, facts);
  const shared = nodeNetworks(hosts, facts);
  const isUsual = ({ places }: SharedNetwork): boolean => places.every(({ address }, i) => address === usualAddress(known[i]!));
  const others = shared.filter((network) => !isPublic(network.places[0]!.address) && !isUsual(network));
  // A private address on a public interface may be for the cloud provider's own use, like DigitalOcean's anchor IP.
  const isApart = ({ places: [place] }: SharedNetwork): boolean =>
    !networksOf(known[0]!.facts).some((other) => other.place.interface === place!.interface && isPublic(other.place.address));
  const better = others.find(isApart) ?? others[0];
  if (better !== undefined && usualFault(known) !== undefined) return better.cidr;
  return known.some(isStrange) ? ((shared.find(isUsual) ?? better)?.cidr ?? '') : '';
}

const listsPrivateAddresses = (hosts: readonly HostEntry[]): boolean => hosts.some(({ privateAddress }) => privateAddress !== undefined);

/** Describes the default node network, as a clause that follows "where". */
export function defaultNetworkText(hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): string {
  if (listsPrivateAddresses(hosts)) return 'the host list says';
  const others = hosts.filter(({ address }) => !isIPv4(address)).length + lookedAt(hosts, facts).filter(isStrange).length;
  if (others === 0) return 'SSH goes';
  return others === hosts.length ? 'the default route goes' : 'SSH goes, or for some hosts the default route';
}

export function whyNodeNetwork(cidr: string, hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): string {
  const known = lookedAt(hosts, facts);
  if (cidr === '' && listsPrivateAddresses(hosts)) return 'The host list has private addresses.';
  const fault = usualFault(known);
  if (fault !== undefined) return `${cidr === '' ? 'This way' : 'Without it'} ${fault}.`;
  if (known.some(isStrange)) return 'SSH reaches hosts by addresses that are not their own.';
  if (cidr !== '') return `Every host ${known.length < hosts.length ? 'that was checked ' : ''}has an address there.`;
  return hosts.every(({ address }) => isIPv4(address))
    ? 'SSH reaches each host by an address of its own.'
    : 'A host that is given by name takes the address of its default route.';
}

/** Each host's address for cluster traffic, where it may differ from the SSH address. Throws NETWORK_NOT_FOUND (usage). */
export function nodePlaces(cidr: string, hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): Map<string, NodePlace> {
  const listed = new Map(
    hosts.flatMap((host): [string, NodePlace][] => {
      const { privateAddress: address } = host;
      return address !== undefined && (cidr === '' || contains(cidr, address)) ? [[keyOf(host), { address }]] : [];
    }),
  );
  const others = hosts.filter((host) => !listed.has(keyOf(host)));
  const known = lookedAt(others, facts);
  if (cidr !== '') {
    const lost = others.find((host) => !facts.has(keyOf(host)) && !(isIPv4(host.address) && contains(cidr, host.address)));
    if (lost !== undefined) throw notLookedAt(keyOf(lost), cidr);
    return new Map([...listed, ...known.map((host) => [host.key, named(host, cidr)] as const)]);
  }
  return new Map([
    ...listed,
    ...known.filter(isStrange).flatMap(({ key, facts: own }) => {
      const place = ownPlace(own);
      return place === undefined ? [] : [[key, place] as const];
    }),
  ]);
}

function notLookedAt(host: string, cidr: string): SlipwayError {
  return new SlipwayError(`${host} was not checked, so its address in ${cidr} is not known`, {
    code: 'NETWORK_NOT_FOUND',
    category: 'usage',
    where: { host },
    hint: 'Let init check it, or remove it. Or name no node network, and give each host its privateAddress in the file.',
  });
}

function named({ key, facts }: Known, cidr: string): Place {
  const place = placeIn(facts, cidr);
  if (place !== undefined) return place;
  const has = networksOf(facts).map(({ cidr: own }) => own);
  throw new SlipwayError(`${key} has no address in ${cidr}`, {
    code: 'NETWORK_NOT_FOUND',
    category: 'usage',
    where: { host: key },
    hint: `It is in ${has.join(', ')}.`,
  });
}
