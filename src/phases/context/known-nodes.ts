import { groupBy } from '../../base/group.ts';
import { kubelet } from '../../components/kubelet.ts';
import type { Host } from '../../config/cluster.ts';
import { isPresent } from '../../engine/state.ts';
import { registeredNodes, type Node } from '../../view/nodes.ts';
import { unitStep } from '../steps/step-ids.ts';
import { oncePerContext, wasRead, type Context } from './context.ts';

/** The names of nodes and the addresses that their kubelets were last given certificates for. Those of hosts that have left are among them. */
const certified = oncePerContext(({ inventory }) =>
  Object.entries(inventory.certificates)
    .filter(([key]) => key.endsWith('/kubelet-server'))
    .map(([key, { issuedFor }]) => ({ name: key.split('/')[0]!, address: issuedFor?.['IP addresses'] })),
);
const byAddress = oncePerContext((context) => groupBy(certified(context), ({ address }) => address));
const addressesByName = oncePerContext((context) => new Map(certified(context).map(({ name, address }) => [name, address])));

/** Whether its private address is the operator's word, that of its login included. */
export const isLocated = ({ located, privateAddress, address }: Host): boolean => located || privateAddress === address;

/** Which node a host is by the cluster file and the state directory, whatever it says itself; undefined: they do not know. */
export function knownName(context: Context, host: Host): string | undefined {
  if (host.named) return host.name;
  const there = isLocated(host) ? byAddress(context).get(host.privateAddress) : undefined;
  return context.nodeNames?.[host.address] ?? (there?.length === 1 ? there[0]!.name : undefined);
}

/** The node that a host is, as the API has it. One without a name in the file goes by its address until it was read. */
export const nodeOf = (context: Context, host: Host): Node | undefined =>
  registeredNodes(context)?.get(wasRead(context, host) ? host.name : (knownName(context, host) ?? host.name));

/** The private address that a host has, or had when it was last given a certificate. */
export const knownAddress = (context: Context, host: Host): string | undefined =>
  host.privateAddress ?? addressesByName(context).get(knownName(context, host) ?? host.name);

/** Names of the hosts that have been nodes of a working cluster, whether its API responds now or not: a kubelet is first started when an API server is ready. */
export const nodesThatHadApi = ({ states }: Context): string[] =>
  Object.entries(states).flatMap(([name, { recorded, units }]) =>
    isPresent(units['kubelet.service']) && unitStep({ name }, kubelet) in recorded ? name : [],
  );
