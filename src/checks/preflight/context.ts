import type { ComponentVersions } from '../../artifacts/catalog.ts';
import { declarations, type Declared } from '../../components/declare.ts';
import { componentsOf } from '../../components/index.ts';
import type { PortSpec } from '../../components/component.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { HostState } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import { dnsCachePods } from '../../view/dns-cache-pods.ts';
import type { Measured } from '../network/measured.ts';
import type { PreflightContext } from './preflight.ts';
import { isDriftOnly, type Intent } from '../../phases/context/intent.ts';

/** The maximum length of a process name in the kernel (TASK_COMM_LEN without the terminating zero). */
const COMM = 15;

/** What is known of hosts before anything is done to them. */
export interface Known {
  cluster: Cluster;
  providers: PreflightContext['providers'];
  facts: Readonly<Record<string, Facts>>;
  states?: Readonly<Record<string, HostState>> | undefined;
  unlistedNetworks?: PreflightContext['unlistedNetworks'] | undefined;
  versions: ComponentVersions;
  /** As in the context of phases. */
  limit?: readonly string[] | undefined;
  observer?: string | undefined;
  intent?: Intent;
}

/** What the components declare for a host that was gathered. */
function declarationsOf(known: Known): (host: Host) => Declared[] {
  // A missing address is reported by another check. Declarations that depend on it cannot be computed.
  const addressed = known.cluster.hosts.every(
    ({ name, privateAddress, roles }) =>
      privateAddress !== undefined || (known.facts[name] === undefined && !roles.includes('control-plane') && !roles.includes('etcd')),
  );
  return (host) => (addressed ? declarations(known, host) : []);
}

/** The ports that components open on a host that was gathered, each with its component's name. */
export function declaredPorts(known: Known): (host: Host) => (PortSpec & { by: string })[] {
  const declared = declarationsOf(known);
  return (host) =>
    declared(host).flatMap(({ component: { name }, declaration: { ports = [] } }) => ports.map((port) => ({ ...port, by: name })));
}

/** Builds the checks' input from the component declarations: ports, daemon process names and the packages that Slipway installs. */
export function preflightContext(known: Known, network?: Measured): PreflightContext {
  const { cluster, facts } = known;
  const declared = declarationsOf(known);
  const ports = declaredPorts(known);
  const provided = cluster.hosts
    .filter(({ name }) => facts[name] !== undefined)
    .flatMap((host) => declared(host).flatMap(({ declaration: { packages = [] } }) => packages.flatMap(({ provides }) => provides)));
  return {
    cluster,
    providers: known.providers,
    probed: (host, probe) => known.states?.[host]?.probes[probe],
    hosts: facts,
    requiredPorts: (host) =>
      ports(host).map(({ port, protocol, by, from, pods, address }) => ({
        port,
        protocol,
        by,
        from,
        ...(pods ? { pods } : {}),
        ...(address === undefined ? {} : { address }),
      })),
    ownProcesses: new Set([...componentsOf(known).map(({ name }) => name), ...provided].map((name) => name.slice(0, COMM))),
    installs: new Set(provided),
    unlistedNetworks: known.unlistedNetworks ?? [],
    // A run with an observer is a join, which updates the firewalls of all other hosts.
    isTold: (host) => known.observer !== undefined || (known.limit?.includes(host) ?? true),
    sysctlsOn: (host) => known.states?.[host]?.sysctls ?? {},
    dnsCachePods: (host) => (known.intent && isDriftOnly({ intent: known.intent }) ? [] : dnsCachePods(known.states?.[host])),
    network,
  };
}
