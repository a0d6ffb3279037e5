import type { PortSpec } from '../../components/component.ts';
import { isNode } from '../../components/topology.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import type { Check, Finding } from '../check.ts';
import type { Measured } from '../network/measured.ts';

/** A port that a component will open on a host. */
export interface RequiredPort {
  port: number;
  protocol: 'tcp' | 'udp';
  /** The component, for messages. */
  by: string;
  from: PortSpec['from'];
  pods?: PortSpec['pods'];
  address?: PortSpec['address'];
}

/** What preflight checks look at. Hosts whose facts were not gathered are not judged. */
export interface PreflightContext {
  /** With final names and addresses: see normalise. */
  cluster: Cluster;
  /** By final name. */
  hosts: Readonly<Record<string, Facts>>;
  requiredPorts(host: Host): readonly RequiredPort[];
  /** Commands of our own daemons as the kernel knows them (15 characters), which may hold their ports on a host of ours. */
  ownProcesses: ReadonlySet<string>;
  /** Commands that a phase installs when they are missing. */
  installs: ReadonlySet<string>;
  /** Networks of hosts of which the firewalls admit these hosts' addresses alone. */
  unadmitted: readonly { host: string; network: string }[];
  /** Whether the run tells this host's firewall of newcomers. */
  isTold(host: string): boolean;
  /** Of the kernel parameters that nodes need, those that the host was read to have. */
  sysctlsOn(host: string): Readonly<Record<string, string>>;
  /** The pods that run on this host and ask its DNS cache; none for a run that leaves the cache where it is. */
  dnsCachePods(host: string): readonly string[];
  /** Of the Slipway that asks, where it is about to change hosts. */
  ownVersion?: string;
  /** What was tried between hosts; undefined where nothing was. */
  network?: Measured | undefined;
}

export type PreflightFinding = Omit<Finding, 'check'>;
export type PreflightCheck = Check<PreflightContext>;

/** A finding about one host. */
export function finding(
  severity: Finding['severity'],
  host: string | readonly string[],
  text: { what: string; hint: string },
): PreflightFinding {
  return { severity, hosts: typeof host === 'string' ? [host] : host, ...text };
}

/** Asks the same question of every host that was gathered, in the order of the cluster file. */
export function perHost(
  { cluster, hosts }: PreflightContext,
  ask: (host: Host, facts: Facts) => readonly (PreflightFinding | undefined)[],
): PreflightFinding[] {
  return cluster.hosts.flatMap((host) => {
    const facts = hosts[host.name];
    return facts === undefined ? [] : ask(host, facts).filter((answer) => answer !== undefined);
  });
}

/** The same of what only pods, their runtime and the kubelet need: a host with etcd alone is not asked. */
export const perNode: typeof perHost = (context, ask) => perHost(context, (host, facts) => (isNode(host) ? ask(host, facts) : []));

/** Whether we have installed something on this host before. */
export function isOurs(facts: Facts): boolean {
  return facts.leftovers.some(({ of }) => of === 'slipway');
}

export { list, several, size } from '../../base/words.ts';
