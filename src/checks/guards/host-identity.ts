import { SlipwayError, SlipwayErrors } from '../../base/errors.ts';
import { groupBy } from '../../base/group.ts';
import { apiNames, isControlPlane } from '../../components/topology.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { reservedAddressComplaint, reservedNameComplaint } from '../../config/reserved.ts';
import { oncePerContext, plannedHosts, wasRead, type Context } from '../../phases/context/context.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { claimedName } from '../../phases/context/normalize.ts';
import { isLocated, knownAddress, knownName } from '../../phases/context/known-nodes.ts';

/**
 * Refuses names and addresses that would let a host impersonate another. They go into its certificates, and the host reports them itself if
 * the cluster file has none. Preflight has better messages for most cases but can be skipped; this guard cannot.
 *
 * @throws SlipwayError HOST_NAME_INVALID, HOST_ADDRESS_INVALID (refused).
 */
export function refuseWrongHosts(context: Context): void {
  const errors = plannedHosts(context).flatMap((host) => {
    const name = nameComplaint(context, host);
    const address = addressComplaint(context, host);
    return [
      ...(name === undefined ? [] : [wrongName(host, name)]),
      ...(name === undefined && isTaken(context, host) ? [taken(host)] : []),
      ...(address === undefined
        ? []
        : [refusal(host, { code: 'HOST_ADDRESS_INVALID', what: `its address ${address}`, field: 'privateAddress' })]),
    ];
  });
  if (errors.length === 0) return;
  if (errors.length === 1) throw errors[0]!;
  throw new SlipwayErrors(
    `${errors.length} names and addresses do not belong to their hosts; nothing was changed`,
    { code: errors[0]!.code, category: 'refused' },
    errors,
  );
}

/**
 * Refuses a host that reports another node's name: that node would be drained and deleted instead.
 *
 * @throws SlipwayError HOST_NAME_INVALID (refused).
 */
export function refuseNamesOfOthers(context: Context): void {
  for (const host of plannedHosts(context).filter((one) => !one.named && wasRead(context, one))) {
    const complaint = ownerComplaint(context, host);
    if (complaint !== undefined) throw wrongName(host, complaint);
  }
}

const wrongName = (host: Host, complaint: string): SlipwayError =>
  refusal(host, { code: 'HOST_NAME_INVALID', what: `its name ${complaint}`, field: 'name' });

function refusal({ name }: Host, { code, what, field }: { code: string; what: string; field: string }): SlipwayError {
  return new SlipwayError(`${name}: ${what}`, {
    code,
    category: 'refused',
    where: { host: name },
    hint: `check how it was set on the host, or set the correct value in the cluster file as its ${field}`,
  });
}

function nameComplaint(context: Context, host: Host): string | undefined {
  const { cluster, facts } = context;
  const { name } = host;
  const own = facts[name];
  // A name from the cluster file is the operator's own, so it is trusted.
  if (host.named || own === undefined) return undefined;
  if (name === host.address) return addressAsName(cluster, host, claimedName(own));
  const reserved = reservedNameComplaint(name, cluster.network);
  if (reserved !== undefined) return `${name} ${reserved}`;
  if (isUsedByApi(cluster, host, name)) return `${name} is used by the API`;
  return ownerComplaint(context, host);
}

const unnamed = ({ cluster }: Context): Host[] => cluster.hosts.filter(({ named }) => !named);
const byClaimedName = oncePerContext((context) =>
  groupBy(unnamed(context), ({ name }): string | undefined => claimedName(context.facts[name])),
);
const byKnownName = oncePerContext((context) => groupBy(unnamed(context), (host) => knownName(context, host)));

/** Hosts that were read report their own names, so their addresses may change. Other hosts' names come from the state directory. */
function ownerComplaint(context: Context, host: Host): string | undefined {
  const { name, address } = host;
  const isOther = (one: Host): boolean => one !== host;
  const claiming = (wanted: string | undefined): Host | undefined => byClaimedName(context).get(wanted)?.find(isOther);
  const rival = claiming(name);
  if (rival) return `${name} is also used by ${rival.name}`;
  const was = knownName(context, host);
  if (was === name) return undefined;
  const owner = byKnownName(context).get(name)?.find(isOther);
  if (owner) return wasRead(context, owner) ? undefined : `${name} belongs to ${owner.address}, but is reported by ${address}`;
  // Addresses may have been reassigned between hosts.
  if (claiming(was) || context.cluster.hosts.some((one) => one.named && one.name === was)) return undefined;
  const nodes = registeredNodes(context);
  if (was === undefined || !nodes?.has(was)) return undefined;
  // The host would be removed or joined under the new name, while its existing node stayed unchanged.
  return `${name} is ${nodes.has(name) ? 'that of another node' : 'not that of its node'}: ${address} is ${was}`;
}

/** A host whose hostname is another host's address was not given that name. */
function addressAsName({ hosts }: Cluster, host: Host, claimed: string): string | undefined {
  const other = hosts.find(({ address }) => address === claimed && address !== host.address);
  return other && `${claimed} is the address of ${other.name}`;
}

/** Whether a host reports the name of an existing node, but lacks the record that installing it would have left. */
function isTaken(context: Context, { name, named, address }: Host): boolean {
  const own = context.facts[name];
  return !named && name !== address && own !== undefined && own.cluster === undefined && registeredNodes(context)?.has(name) === true;
}

function taken({ name, address }: Host): SlipwayError {
  return new SlipwayError(`${address} calls itself ${name}, and the cluster has a node of that name already`, {
    code: 'HOST_NAME_INVALID',
    category: 'refused',
    where: { host: name },
    hint: `if it is that node, reinstalled, set name: ${name} in the cluster file; otherwise give it a unique hostname`,
  });
}

function addressComplaint(context: Context, host: Host): string | undefined {
  const { cluster } = context;
  const { privateAddress: own } = host;
  if (own === undefined || isLocated(host)) return undefined;
  const reserved = reservedAddressComplaint(own, cluster.network);
  if (reserved !== undefined) return `${own} ${reserved}`;
  const other = cluster.hosts.find((one) => one !== host && (knownAddress(context, one) === own || one.address === own));
  if (other) return `${own} is also used by ${other.name}`;
  return isUsedByApi(cluster, host, own) ? `${own} is used by the API` : undefined;
}

/** Whether clients reach the API at this name or address although the host is not a control plane. */
function isUsedByApi(cluster: Cluster, host: Host, nameOrAddress: string): boolean {
  return !isControlPlane(host) && apiNames(cluster).includes(nameOrAddress);
}
