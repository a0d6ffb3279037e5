import type { Cluster, CorednsOptions } from './cluster.ts';

/** The kubelet's directory for static pod manifests. */
export const STATIC_PODS = '/etc/slipway/pods';

export const dnsCacheSetting = ({ addons: { coredns } }: Cluster): CorednsOptions['nodeLocalCache'] =>
  typeof coredns === 'object' && coredns.nodeLocalCache;

/** Whether the DNS cache runs. It also runs while `retiring`, for existing pods that still use it. */
export const hasDnsCache = (cluster: Cluster): boolean => dnsCacheSetting(cluster) !== false;
