import { formats } from '../formats/versions.ts';
import type { Component } from './component.ts';
import { clusterAdmins, flannelGroup, superAdmins } from './groups.ts';
import { KUBE_ROUTER_USER } from './kube-router.ts';
import { isControlPlane } from './topology.ts';

/** Those that the API server makes itself. */
export const SYSTEM_NAMESPACES: readonly string[] = ['default', 'kube-node-lease', 'kube-public', 'kube-system'];

export const cluster: Component = {
  name: 'cluster',
  summary: 'RBAC permissions for the other components, and the cluster ID.',
  runsOn: isControlPlane,
  ownedPaths: [],
  declare: () => ({
    manifests: [
      {
        name: 'access',
        summary: 'grant the components their permissions',
        template: 'cluster/access.yaml.hbs',
        data: { clusterAdmins, superAdmins, flannelGroup, kubeRouter: KUBE_ROUTER_USER },
      },
      {
        name: 'identity',
        summary: "write the cluster's id into it",
        template: 'cluster/identity.yaml.hbs',
        data: { format: String(formats.clusterRecords.version) },
        filledFrom: ['document:cluster-id'],
      },
      {
        name: 'service-accounts',
        summary: 'take the API token away from default ServiceAccounts',
        template: 'cluster/service-accounts.yaml.hbs',
        data: { namespaces: SYSTEM_NAMESPACES },
      },
    ],
  }),
};
