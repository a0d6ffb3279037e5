import { SlipwayError } from '../../base/errors.ts';
import { contains, isIPv4, networkOf, overlaps, parseNetwork, rangeOf } from '../../config/addresses.ts';
import type { Facts } from '../../facts/facts.ts';
import { keyOf, type HostEntry } from './hosts-input.ts';

/** An address of a host in a network. */
export interface Place {
  address: string;
  interface: string;
}

/** A host list names no interface. */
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

/** Providers give an address without a network, and a route to the network that it is in. */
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

/** The networks that all hosts are in, each with an address of its own. */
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

/** The address of a host in a network that a person named. */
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

/** The address that the host itself would use. */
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
    // What an earlier cluster left behind goes with it.
    ...all.flatMap(({ routes }) =>
      routes
        .filter(({ device }) => !/^(cni|flannel)/.test(device))
        .map(({ destination }) => (isIPv4(destination) ? `${destination}/32` : destination)),
    ),
  ].filter((cidr) => (parseNetwork(cidr)?.prefix ?? 0) > 0);
}

/** What speaks for a network of pods or Services, or against it. */
export function whyNetwork(cidr: string, all: readonly Facts[]): string {
  if (all.length === 0) return 'No host was checked.';
  const other = takenBy(all).find((taken) => overlaps(cidr, taken));
  return other === undefined ? 'No host has a route into it.' : `It overlaps ${other}, to which a host has a route.`;
}

/** Pod and service networks that overlap nothing that the hosts have a route to and none of their `addresses`, with room for twice the hosts; the defaults when they fit. */
export function chooseNetworks(all: readonly Facts[], hosts: number, addresses: readonly string[] = []): ClusterNetworks {
  const taken = takenBy(all);
  const isFree = (cidr: string): boolean =>
    !taken.some((other) => overlaps(cidr, other)) && !addresses.some((address) => contains(cidr, address));
  const roomFor = (nodes: number): string | undefined =>
    [...POD_NETWORKS, ...LARGE_POD_NETWORKS].find((cidr) => 2 ** (24 - parseNetwork(cidr)!.prefix) >= nodes && isFree(cidr));
  const podCidr = roomFor(hosts * 2) ?? roomFor(hosts) ?? POD_NETWORKS[0]!;
  const serviceCidr = SERVICE_NETWORKS.find((cidr) => isFree(cidr) && !overlaps(cidr, podCidr)) ?? SERVICE_NETWORKS[0]!;
  return { podCidr, serviceCidr };
}

interface Known {
  key: string;
  address: string;
  facts: Facts;
}

/** The hosts that were looked at; `address` is the one that SSH uses. */
function lookedAt(hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): Known[] {
  return hosts.flatMap((host) => {
    const own = facts.get(keyOf(host));
    return own === undefined ? [] : [{ key: keyOf(host), address: host.address, facts: own }];
  });
}

/** Networks that all hosts are in as far as they were looked at, for the cluster's own traffic. */
export function nodeNetworks(hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): SharedNetwork[] {
  return sharedNetworks(lookedAt(hosts, facts).map((host) => host.facts));
}

/** SSH reaches the host by an address that is not its own: a forwarded port, a translated address. */
const isStrange = ({ address, facts }: Known): boolean => isIPv4(address) && (address.startsWith('127.') || !hasAddress(facts, address));

/** The address that a node has when the file names no other: that of SSH where it can be, else that of the default route. */
const usualAddress = (host: Known): string | undefined =>
  isIPv4(host.address) && !isStrange(host) ? host.address : ownPlace(host.facts)?.address;

/** Why the usual addresses are bad ones for nodes. */
function usualFault(known: readonly Known[]): string | undefined {
  const usual = known.flatMap((host) => usualAddress(host) ?? []);
  const seen = new Set<string>();
  const twice = usual.find((address) => seen.has(address) || !seen.add(address));
  if (twice !== undefined) return `several nodes have the address ${twice}`;
  const open = usual.find(isPublic);
  return open === undefined ? undefined : `a node has the public address ${open}`;
}

/**
 * Where the cluster's own traffic should go: `''` for the usual addresses, unless those are public or the same on several hosts and there is a better
 * network, or SSH does not reach the hosts by their own.
 */
export function proposeNodeNetwork(hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): string {
  if (listsPrivateAddresses(hosts)) return '';
  const known = lookedAt(hosts, facts);
  const shared = nodeNetworks(hosts, facts);
  const isUsual = ({ places }: SharedNetwork): boolean => places.every(({ address }, i) => address === usualAddress(known[i]!));
  const others = shared.filter((network) => !isPublic(network.places[0]!.address) && !isUsual(network));
  // A private address beside a public one may be for the provider alone, as DigitalOcean's anchor is.
  const isApart = ({ places: [place] }: SharedNetwork): boolean =>
    !networksOf(known[0]!.facts).some((other) => other.place.interface === place!.interface && isPublic(other.place.address));
  const better = others.find(isApart) ?? others[0];
  if (better !== undefined && usualFault(known) !== undefined) return better.cidr;
  return known.some(isStrange) ? ((shared.find(isUsual) ?? better)?.cidr ?? '') : '';
}

const listsPrivateAddresses = (hosts: readonly HostEntry[]): boolean => hosts.some(({ privateAddress }) => privateAddress !== undefined);

/** Where the cluster's own traffic goes when no network is named, to follow "where". */
export function usualWay(hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>): string {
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

/** The address of each host for the cluster's own traffic, where that is not the one that SSH uses. Throws NETWORK_NOT_FOUND (usage). */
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
