import type { Host } from '../../config/cluster.ts';
import { oncePerContext, type Context } from '../../phases/context/context.ts';

/** The names of nodes and the addresses that their kubelets were last given certificates for, the latest last. */
const certified = oncePerContext(({ inventory }) =>
  Object.entries(inventory.certificates)
    .filter(([key]) => key.endsWith('/kubelet-server'))
    .toSorted(([, a], [, b]) => a.notAfter - b.notAfter)
    .map(([key, { issuedFor }]) => ({ name: key.split('/')[0]!, address: issuedFor?.['IP addresses'] })),
);
const namesByAddress = oncePerContext((context) => new Map(certified(context).map(({ name, address }) => [address, name])));
const addressesByName = oncePerContext((context) => new Map(certified(context).map(({ name, address }) => [name, address])));

/** Whether its private address is the operator's word, that of its login included. */
export const isLocated = ({ located, privateAddress, address }: Host): boolean => located || privateAddress === address;

/** Which node a host is by the cluster file and the state directory, whatever it says itself; undefined: they do not know. */
export function knownName(context: Context, host: Host): string | undefined {
  if (host.named) return host.name;
  return context.nodeNames?.[host.address] ?? (isLocated(host) ? namesByAddress(context).get(host.privateAddress) : undefined);
}

/** The private address that a host has, or had when it was last given a certificate. */
export const knownAddress = (context: Context, host: Host): string | undefined =>
  host.privateAddress ?? addressesByName(context).get(knownName(context, host) ?? host.name);
