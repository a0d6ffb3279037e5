import { isControlPlane, isServer } from '../../components/topology.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { normalize } from './normalize.ts';

export interface HostsToRead {
  /** Hosts that must be read to make a plan. */
  needed: Host[];
  /** The plan depends on these only in part, so they may be unreachable. */
  useful: Host[];
  /** Control planes that are tried in order, until the API responds on one. */
  observers: Host[];
}

/** Which hosts a verb reads besides those of its limit. */
export interface Reach {
  /**
   * - `observer`: one working control plane; with scheduled backups, all reachable control plane and etcd hosts.
   * - `all`: every reachable host, among them a working control plane.
   * - `servers`: the reachable control plane and etcd hosts, if there are any.
   */
  beside: 'observer' | 'all' | 'servers';
  /** Hosts that are not contacted at all. */
  without?: readonly string[];
}

/**
 * A limited run needs the hosts of its limit and the indispensable ones. By default it also uses the other control plane and etcd hosts,
 * and all nodes if the limit includes a control plane, which acts for the whole cluster.
 */
export function hostsToRead({ hosts, ...cluster }: Cluster, limit: readonly string[] | undefined, reach?: Reach): HostsToRead {
  if (limit === undefined) return { needed: [...hosts], useful: [], observers: [] };
  const isLimited = (host: Host): boolean => limit.includes(host.name);
  if (reach?.beside === 'servers')
    return { needed: hosts.filter(isLimited), useful: hosts.filter((host) => !isLimited(host) && isServer(host)), observers: [] };

  const candidates = hosts.filter(({ name }) => reach?.without?.includes(name) !== true);
  const needed = candidates.filter((host) => isLimited(host) || isIndispensable(cluster, host));
  const others = candidates.filter((host) => !needed.includes(host));
  const readsAll = reach ? reach.beside === 'all' : hosts.filter(isLimited).some(isControlPlane);
  if (readsAll) return { needed, useful: others, observers: [] };
  // Any server may make the next backup, which includes its latest copy of the cluster file.
  if (!reach || cluster.backup) return { needed, useful: others.filter(isServer), observers: [] };
  return { needed, useful: [], observers: others.filter(isControlPlane) };
}

/** Whether other hosts' files contain this host's name or address, and only its facts can supply them. */
export function isIndispensable(cluster: Omit<Cluster, 'hosts'>, host: Host): boolean {
  if (!isServer(host)) return false;
  const isInClusterFile = host.named && normalize({ ...cluster, hosts: [host] }, {}).cluster.hosts[0]!.privateAddress !== undefined;
  return !isInClusterFile;
}
