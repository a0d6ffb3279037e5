import type { Cluster } from '../config/cluster.ts';
import { isEnabled } from './addon.ts';
import { coredns } from './catalog/coredns.ts';

// What checks and phases know of the add-on that serves the cluster's DNS.

export { forwardsToNodes } from './catalog/coredns.ts';

/** Its name in messages. */
export const CLUSTER_DNS = 'CoreDNS';
export const DNS_CACHE_FIELD = 'spec.addons.coredns.nodeLocalCache';

export const hasClusterDns = (cluster: Cluster): boolean => isEnabled(coredns, cluster);

/** The same cluster with this setting for the node-local cache. */
export function withDnsCache({ addons, ...cluster }: Cluster, nodeLocalCache: boolean | 'retiring'): Cluster {
  const options = typeof addons.coredns === 'object' ? addons.coredns : { stubDomains: {}, forwarders: [] };
  return { ...cluster, addons: { ...addons, coredns: { ...options, nodeLocalCache } } };
}
