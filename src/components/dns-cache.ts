import { imageReference } from '../artifacts/catalog.ts';
import type { Cluster } from '../config/cluster.ts';
import { dnsCacheSetting, hasDnsCache, STATIC_PODS } from '../config/dns-cache.ts';
import type { Component, PortSpec } from './component.ts';
import { dnsServiceAddress, isNode } from './topology.ts';

/**
 * A link-local address, so it is never routed and every node can use it. Upstream uses the same address for this purpose.
 * @see https://kubernetes.io/docs/tasks/administer-cluster/nodelocaldns/
 */
export const DNS_CACHE = '169.254.20.10';
export const DNS_CACHE_FILE = `${STATIC_PODS}/dns-cache.yaml`;

/**
 * The name servers of new pods, in order; a pod keeps them for its lifetime. If nothing listens at the first address, a pod falls back to
 * the next, but usually only after its resolver's five-second timeout: the kernel sends it six ICMP errors, then one per second
 * (icmp_ratelimit in ip-sysctl.rst).
 */
export const nameServers = (cluster: Cluster): string[] => [
  ...(dnsCacheSetting(cluster) === true ? [DNS_CACHE] : []),
  dnsServiceAddress(cluster),
];

const port = (protocol: PortSpec['protocol']): PortSpec => ({
  port: 53,
  protocol,
  address: DNS_CACHE,
  from: 'local',
  pods: true,
  purpose: 'node-local DNS cache',
});

export const dnsCache: Component = {
  name: 'dns-cache',
  summary: 'A node-local cache of CoreDNS responses.',
  runsOn: (host, cluster) => isNode(host) && hasDnsCache(cluster),
  ownedPaths: [STATIC_PODS],
  openPaths: [STATIC_PODS],
  leaves: { addresses: [DNS_CACHE] },
  declare: ({ cluster, versions }) => ({
    directories: [{ path: STATIC_PODS, mode: '0700' }],
    files: [
      {
        path: DNS_CACHE_FILE,
        from: {
          template: 'dns-cache/pod.yaml.hbs',
          data: {
            address: DNS_CACHE,
            image: imageReference('image-coredns', versions.coredns),
            upstream: dnsServiceAddress(cluster),
          },
        },
      },
    ],
    ports: [port('udp'), port('tcp')],
  }),
};
