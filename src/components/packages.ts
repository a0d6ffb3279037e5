import type { Cluster } from '../config/cluster.ts';
import { apiEndpoint, apiEndpointPackages } from './api-endpoint.ts';
import { backup, backupPackages } from './backup.ts';
import type { PackageUse } from './component.ts';
import { kubeProxy, kubeProxyPackages } from './kube-proxy.ts';
import { kubeRouter, kubeRouterPackages } from './kube-router.ts';
import { forwarding, forwardingPackages } from './forwarding.ts';

/** Packages of the distribution that hosts of a cluster need, without a look at any of them. */
export function packagesFor(cluster: Cluster): readonly PackageUse[] {
  const uses = [
    { component: backup, packages: backupPackages(cluster) },
    { component: apiEndpoint, packages: apiEndpointPackages },
    { component: forwarding, packages: forwardingPackages },
    { component: kubeProxy, packages: kubeProxyPackages(cluster) },
    { component: kubeRouter, packages: kubeRouterPackages },
  ].flatMap(({ component, packages }) => (cluster.hosts.some((host) => component.runsOn(host, cluster)) ? packages : []));
  return uniquePackages(uses);
}

/** Several components may need the same package. */
export const uniquePackages = (uses: readonly PackageUse[]): PackageUse[] => [...new Map(uses.map((use) => [use.name, use])).values()];
