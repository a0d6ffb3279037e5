import { podNetworkOf } from '../../components/provider.ts';
import { connecting, isServer } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import { declaredPorts, type Known } from '../preflight/context.ts';
import { mtuOf } from '../preflight/mtu.ts';
import { isOurs } from '../preflight/preflight.ts';
import { someOf } from '../some-of.ts';
import type { Need } from './measured.ts';

export interface NeedsRequest extends Known {
  /** Only pairs with one of these hosts, by name; undefined: all pairs. */
  concerning?: readonly string[] | undefined;
  /** In a large cluster, test each worker from a sample of its peers only. */
  some?: boolean;
}

/** The connections between gathered hosts that the components declare. */
export function networkNeeds({ concerning, some = false, ...known }: NeedsRequest): Need[] {
  const { cluster, facts } = known;
  const ports = declaredPorts(known);
  const there = (host: Host): boolean => facts[host.name] !== undefined && host.privateAddress !== undefined;
  const asked = concerning && new Set(concerning);
  const concerned = (host: Host): boolean => asked?.has(host.name) ?? true;
  const chosen = (hosts: readonly Host[], to: Host, at: number): readonly Host[] =>
    some && !isServer(to) ? someOf(hosts, { at, seed: to.name }) : hosts;
  return cluster.hosts.filter(there).flatMap((to, at) =>
    ports(to).flatMap(({ port, protocol, from, by }) => {
      const hosts = connecting(cluster, from).filter((host) => host.name !== to.name && there(host) && (concerned(host) || concerned(to)));
      return chosen(hosts, to, at).map((host) => ({ from: host.name, to: to.name, protocol, port, by }));
    }),
  );
}

/** The hosts that the plan may change and that are not installed yet, so their connectivity has never been tested. */
export function newHosts({ facts, limit }: Pick<Known, 'facts'> & { limit?: readonly string[] | undefined }): string[] {
  return Object.keys(facts).filter((name) => (limit === undefined || limit.includes(name)) && !isOurs(facts[name]!));
}

/** The unrelated process that holds a port, if any. Such a port is not tested; the `ports` check reports it. */
export function stranger(facts: Facts, { protocol, port }: Pick<Need, 'protocol' | 'port'>): string | undefined {
  if (isOurs(facts)) return undefined;
  return facts.listening.find(
    (socket) => socket.protocol === protocol && socket.port === port && (protocol === 'tcp' || socket.process !== ''),
  )?.process;
}

/** The size in bytes of the largest packet that a host's pods cause between nodes, or undefined if unknown. */
export function neededSize(known: Pick<Known, 'cluster' | 'providers' | 'facts'>, name: string): number | undefined {
  const { cluster, facts } = known;
  const host = cluster.hosts.find((one) => one.name === name);
  const own = host === undefined || facts[name] === undefined ? undefined : mtuOf(host, facts[name]);
  if (own === undefined) return undefined;
  const { overhead, mtu } = podNetworkOf(known).encapsulation(cluster);
  return Math.min(own, largest, mtu === undefined ? own : mtu + overhead);
}

/** The maximum size of an IPv4 packet. */
const largest = 65_535;
