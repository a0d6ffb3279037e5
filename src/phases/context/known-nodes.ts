import { groupBy } from '../../base/group.ts';
import { kubelet } from '../../components/kubelet.ts';
import type { Host } from '../../config/cluster.ts';
import { isPresent } from '../../engine/state.ts';
import { registeredNodes, type Node } from '../../view/nodes.ts';
import { unitStep } from '../steps/step-ids.ts';
import { oncePerContext, wasRead, type Context } from './context.ts';

/** Node names, with the addresses in their latest kubelet certificates. Includes hosts that have left the cluster. */
const certified = oncePerContext(({ inventory }) =>
  Object.entries(inventory.certificates)
    .filter(([key]) => key.endsWith('/kubelet-server'))
    .map(([key, { issuedFor }]) => ({ name: key.split('/')[0]!, address: issuedFor?.['IP addresses'] })),
);
const byAddress = oncePerContext((context) => groupBy(certified(context), ({ address }) => address));
const addressesByName = oncePerContext((context) => new Map(certified(context).map(({ name, address }) => [name, address])));

/** Whether the private address comes from the cluster file, either explicitly or as the SSH address. */
export const isLocated = ({ located, privateAddress, address }: Host): boolean => located || privateAddress === address;

/** The host's node name according to the cluster file and the state directory, ignoring what the host reports. Undefined if unknown. */
export function knownName(context: Context, host: Host): string | undefined {
  if (host.named) return host.name;
  const there = isLocated(host) ? byAddress(context).get(host.privateAddress) : undefined;
  return context.nodeNames?.[host.address] ?? (there?.length === 1 ? there[0]!.name : undefined);
}

/** The host's Node in the API. A host without a name in the cluster file is identified by its address until it has been read. */
export const nodeOf = (context: Context, host: Host): Node | undefined =>
  registeredNodes(context)?.get(wasRead(context, host) ? host.name : (knownName(context, host) ?? host.name));

/** The host's private address, or else the one in its latest certificate. */
export const knownAddress = (context: Context, host: Host): string | undefined =>
  host.privateAddress ?? addressesByName(context).get(knownName(context, host) ?? host.name);

/**
 * The names of hosts that have been nodes of a working cluster, even if its API is down now. A kubelet is first started only after an API
 * server is ready.
 */
export const nodesThatHadApi = ({ states }: Context): string[] =>
  Object.entries(states).flatMap(([name, { recorded, units }]) =>
    isPresent(units['kubelet.service']) && unitStep({ name }, kubelet) in recorded ? name : [],
  );
