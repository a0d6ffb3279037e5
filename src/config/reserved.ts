import { contains } from './addresses.ts';
import type { Cluster } from './cluster.ts';
import type { Complaint } from './syntax.ts';

/** Why a node cannot have this name. Clients use such names for the API and Services, so the node's certificate would be valid for them. */
export function reservedNameComplaint(name: string, { clusterDomain }: Pick<Cluster['network'], 'clusterDomain'>): Complaint {
  if (name === 'operator') return 'is what Slipway calls the machine that it runs on';
  if (/^localhost(\.|$)/.test(name)) return 'is the loopback name of every host';
  if (/^kubernetes(\.default)?$/.test(name)) return 'is the name of the Kubernetes API in the cluster';
  if (/(^|\.)svc$/.test(name) || `.${name}`.endsWith(`.${clusterDomain}`)) return 'is a name that Services have in the cluster';
  return undefined;
}

/** Why a node cannot have this address. */
export function reservedAddressComplaint(address: string, { podCidr, serviceCidr }: Cluster['network']): Complaint {
  if (contains(serviceCidr, address)) return `is inside serviceCidr, ${serviceCidr}`;
  if (contains(podCidr, address)) return `is inside podCidr, ${podCidr}`;
  return undefined;
}
