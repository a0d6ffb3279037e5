import { imageReference } from '../artifacts/catalogue.ts';
import { sha256Of } from '../base/digest.ts';
import type { Cluster, CorednsOptions } from '../config/cluster.ts';
import type { Component } from './component.ts';
import { dnsServiceAddress, isControlPlane, isNode, serviceNodes } from './topology.ts';

export const coredns: Component = {
  name: 'coredns',
  summary: 'DNS for Services and pods.',
  runsOn: (host, { addons }) => addons.coredns !== false && isControlPlane(host),
  images: ['image-coredns'],
  ownedPaths: [],
  declare({ cluster, everyone, versions }) {
    const nodes = cluster.hosts.filter(isNode);
    // One that could not be read is taken for what most are.
    const known = nodes.filter(({ name }) => everyone[name] !== undefined);
    if (known.length === 0) return {};
    const { stubDomains = {}, forwarders = [], replicas = nodes.length > 1 ? 2 : 1, corefile = '' } = optionsOf(cluster);
    // Without a name server to ask it does not start.
    const deaf = asksNodes(cluster) ? known.filter(({ name }) => everyone[name]!.resolvConf.nameservers.length === 0) : [];
    const anyHears = deaf.length < known.length;
    const avoided = anyHears ? deaf : [];
    const able = serviceNodes(cluster).filter((node) => !avoided.includes(node));
    const apart = replicas > 1 && replicas <= able.length;
    const configuration = {
      clusterDomain: cluster.network.clusterDomain,
      corefile,
      stubDomains: Object.entries(stubDomains).map(([domain, servers]) => ({ domain, servers: servers.join(' ') })),
      upstream: forwarders.length > 0 ? forwarders.join(' ') : anyHears ? '/etc/resolv.conf' : '',
    };
    return {
      manifests: [
        {
          name: 'coredns',
          summary: 'apply CoreDNS',
          firstNodes: able.slice(0, replicas).map(({ name }) => name),
          template: 'coredns/coredns.yaml.hbs',
          data: {
            image: imageReference('image-coredns', versions.coredns),
            clusterIp: dnsServiceAddress(cluster),
            ...configuration,
            configurationDigest: sha256Of(JSON.stringify(configuration)).slice(0, 16),
            replicas,
            // One pod serves until its successor does.
            maxUnavailable: replicas > 1 ? 1 : 0,
            avoided: avoided.map(({ name }) => name),
            apart,
            // One that is evicted waits for a node without any, as a cordoned one is: a budget that waits for it would hold the next node up for ever.
            evictable: apart ? replicas - 1 : 1,
          },
        },
      ],
    };
  },
};

function optionsOf({ addons: { coredns: options } }: Cluster): Partial<CorednsOptions> {
  return typeof options === 'boolean' ? {} : options;
}

/** Whether it asks the name servers of the node that it runs on. */
export function asksNodes(cluster: Cluster): boolean {
  const { forwarders = [], corefile } = optionsOf(cluster);
  return cluster.addons.coredns !== false && (corefile?.includes('/etc/resolv.conf') ?? forwarders.length === 0);
}
