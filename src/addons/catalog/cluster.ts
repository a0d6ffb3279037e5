import { clusterAdmins, superAdmins } from '../../components/groups.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { formats } from '../../formats/versions.ts';
import type { Addon } from '../addon.ts';
import { SYSTEM_NAMESPACES } from '../data.ts';

export const cluster: Addon = {
  name: 'cluster',
  summary: 'RBAC permissions for the other components, and the cluster ID.',
  essential: true,
  source: (input) => [
    {
      name: 'access',
      summary: 'grant the components their permissions',
      path: 'cluster/access.yaml.hbs',
      data: { clusterAdmins, superAdmins, ...podNetworkOf(input).access },
    },
    {
      name: 'identity',
      summary: "write the cluster's id into it",
      path: 'cluster/identity.yaml.hbs',
      data: { format: String(formats.clusterRecords.version) },
      hostFiles: { id: { path: '/var/lib/slipway/cluster-id', encoding: 'text', from: 'document:cluster-id' } },
    },
    {
      name: 'service-accounts',
      summary: 'take the API token away from default ServiceAccounts',
      path: 'cluster/service-accounts.yaml.hbs',
      data: { namespaces: SYSTEM_NAMESPACES },
    },
  ],
};
