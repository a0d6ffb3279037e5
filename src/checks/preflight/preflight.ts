import type { PortSpec } from '../../components/component.ts';
import type { DeclaredProvider } from '../../components/provider.ts';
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

/** The input of the preflight checks. Hosts whose facts were not gathered are not checked. */
export interface PreflightContext {
  /** With final names and addresses: see normalize. */
  cluster: Cluster;
  providers: readonly (DeclaredProvider & PreflightExtension)[];
  /** What a probe printed on this host; undefined if the host's state was not read. */
  probed(host: string, probe: string): string | undefined;
  /** By final name. */
  hosts: Readonly<Record<string, Facts>>;
  requiredPorts(host: Host): readonly RequiredPort[];
  /** The process names of Slipway's daemons, cut to the kernel's 15 characters. They may hold their ports on an installed host. */
  ownProcesses: ReadonlySet<string>;
  /** Commands that a phase installs when they are missing. */
  installs: ReadonlySet<string>;
  /** Hosts whose network is not in the firewall allow-list: only their own addresses are allowed. */
  unlistedNetworks: readonly { host: string; network: string }[];
  /** Whether this run adds new hosts to this host's firewall allow-list. */
  isTold(host: string): boolean;
  /** The host's current values of the kernel parameters that nodes need. */
  sysctlsOn(host: string): Readonly<Record<string, string>>;
  /** The pods on this host that use its DNS cache. Empty for a run that leaves the cache in place. */
  dnsCachePods(host: string): readonly string[];
  /** The version of the running Slipway, if it is about to change hosts. */
  ownVersion?: string;
  /** The connectivity test results; undefined if nothing was tested. */
  network?: Measured | undefined;
}

export type PreflightFinding = Omit<Finding, 'check'>;

/** What a provider adds to preflight. */
export interface PreflightExtension {
  /** Further findings, by the id of the check that reports them. */
  preflight?: Readonly<Record<string, (context: PreflightContext) => readonly PreflightFinding[]>> | undefined;
}

export type PreflightCheck = Check<PreflightContext>;

/** A finding about one host. */
export function finding(
  severity: Finding['severity'],
  host: string | readonly string[],
  text: { what: string; hint: string },
): PreflightFinding {
  return { severity, hosts: typeof host === 'string' ? [host] : host, ...text };
}

/** Runs a check on every gathered host, in the order of the cluster file. */
export function perHost(
  { cluster, hosts }: PreflightContext,
  ask: (host: Host, facts: Facts) => readonly (PreflightFinding | undefined)[],
): PreflightFinding[] {
  return cluster.hosts.flatMap((host) => {
    const facts = hosts[host.name];
    return facts === undefined ? [] : ask(host, facts).filter((answer) => answer !== undefined);
  });
}

/** Like `perHost`, for requirements of pods, the runtime and the kubelet. Dedicated etcd hosts are skipped. */
export const perNode: typeof perHost = (context, ask) => perHost(context, (host, facts) => (isNode(host) ? ask(host, facts) : []));

/** Whether Slipway has installed anything on this host before. */
export function isOurs(facts: Facts): boolean {
  return facts.leftovers.some(({ of }) => of === 'slipway');
}

export { list, several, size } from '../../base/words.ts';
