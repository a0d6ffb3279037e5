import { imageReference } from '../artifacts/catalogue.ts';
import type { Cluster } from '../config/cluster.ts';
import { dnsCacheWish, hasDnsCache, STATIC_PODS } from '../config/dns-cache.ts';
import type { Component, PortSpec } from './component.ts';
import { dnsServiceAddress, isNode } from './topology.ts';

/**
 * Every node has it for itself: no router passes packets on that go there. It is upstream's for the same purpose.
 *
 * @see https://kubernetes.io/docs/tasks/administer-cluster/nodelocaldns/
 */
export const DNS_CACHE = '169.254.20.10';
export const DNS_CACHE_FILE = `${STATIC_PODS}/dns-cache.yaml`;

/**
 * Whom new pods ask for names, in this order, for as long as they live. Where nobody listens at the first address, they ask the next, but mostly after their
 * resolver's five seconds: the kernel refuses a pod six times, then once a second (icmp_ratelimit in ip-sysctl.rst).
 */
export const nameServers = (cluster: Cluster): string[] => [
  ...(dnsCacheWish(cluster) === true ? [DNS_CACHE] : []),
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
