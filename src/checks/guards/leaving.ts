import { SlipwayError } from '../../base/errors.ts';
import { list, several } from '../../base/words.ts';
import { leasesInEtcd } from '../../components/provider.ts';
import { API_PORT, controlPlanes, isControlPlane, isEtcdMember, isServer } from '../../components/topology.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { LOCAL_BACKUPS } from '../../config/schema.ts';
import { plannedHosts, wasRead, type Context } from '../../phases/context/context.ts';
import { knownName } from '../../phases/context/known-nodes.ts';
import { listedMembers } from '../../phases/remove/removal.ts';
import { backupsFrom } from '../../view/backups.ts';
import { knownMembers, quorumOf } from '../../view/members.ts';
import { registeredNodes, removedNodes } from '../../view/nodes.ts';
import { runningOn } from '../../view/running.ts';
import type { CheckTools } from '../tools.ts';

/** Refuses to remove the last control plane. Throws REMOVE_UNSAFE (refused). */
export function refuseLastControlPlane(cluster: Cluster, names: readonly string[]): void {
  if (controlPlanes(cluster).some(({ name }) => !names.includes(name))) return;
  throw new SlipwayError('it would leave no control plane', {
    code: 'REMOVE_UNSAFE',
    category: 'refused',
    hint: 'slipway reset uninstalls the whole cluster; to replace a control plane, join the new one first',
  });
}

/** Refuses to remove a control plane that is itself the API endpoint: nodes would lose the API. Throws REMOVE_UNSAFE (refused). */
export function refuseEndpoint(context: Context): void {
  for (const host of plannedHosts(context).filter((one) => isControlPlane(one) && wasRead(context, one))) {
    const users = usersOf(context, host);
    if (users !== 'all' && users.length === 0) continue;
    throw new SlipwayError(`nodes reach the API at ${host.name} alone${users === 'all' ? '' : `: ${several(users)}`}`, {
      code: 'REMOVE_UNSAFE',
      category: 'refused',
      where: { host: host.name },
      hint:
        users === 'all'
          ? 'write another spec.api.endpoint to the cluster file, such as node-local, and run slipway apply first'
          : 'slipway apply gives them the endpoint of the cluster file; a node that still says so afterwards must be removed first',
    });
  }
}

/**
 * The nodes that use this host as their API endpoint: 'all' if the cluster file names it (another port means a custom load balancer), or
 * else those whose kubelets were found to still use it.
 */
function usersOf(context: Context, { name, address, privateAddress }: Host): 'all' | string[] {
  const { api, hosts } = (context.asked ?? context).cluster;
  const own = [name, privateAddress, ...(address.startsWith('127.') ? [] : [address])];
  if (api.endpoint !== 'node-local' && own.includes(api.endpoint.host)) return api.endpoint.port === API_PORT ? 'all' : [];
  return hosts.map((other) => other.name).filter((other) => other !== name && own.includes(runningOn(context, other).endpoint ?? ''));
}

/**
 * A dead host cannot report the name or address that the cluster file omits, and its SSH address alone would match nothing to remove.
 * Throws REMOVE_UNSAFE (refused).
 */
export function refuseUnknown(context: Context): void {
  const members = knownMembers(context)?.members.map(({ name }) => name) ?? [];
  const names = [...(registeredNodes(context)?.keys() ?? []), ...removedNodes(context), ...members];
  for (const host of plannedHosts(context).filter((one) => !wasRead(context, one))) {
    const isKnown = host.named || names.includes(host.name);
    const needsAddress = isServer(host) || leasesInEtcd(context);
    const lacking = [...(isKnown ? [] : ['name']), ...(needsAddress && host.privateAddress === undefined ? ['privateAddress'] : [])];
    if (lacking.length === 0) continue;
    const was = isKnown ? undefined : knownName(context, host);
    throw new SlipwayError(`the cluster file has no ${list(lacking)} of ${host.name}, and a dead host cannot be queried`, {
      code: 'REMOVE_UNSAFE',
      category: 'refused',
      where: { host: host.name },
      hint: `add to its entry what kubectl get nodes -o wide or etcdctl member list shows for it${was === undefined ? '' : ` (it was ${was})`}, and remove it by that name`,
    });
  }
}

/** Local backups stay on a removed host, where they are no longer searched for. Those on a dead host are lost. */
export function warnOfLastBackup(context: Context, { emit }: Pick<CheckTools, 'emit'>): void {
  if (!context.cluster.backup?.to.every((place) => place === LOCAL_BACKUPS)) return;
  const { last } = backupsFrom(context);
  const staying = context.cluster.hosts.filter((host) => !plannedHosts(context).includes(host));
  const othersHaveOne = backupsFrom({ ...context, cluster: { ...context.cluster, hosts: staying } }).last !== undefined;
  for (const host of plannedHosts(context).filter(isEtcdMember)) {
    const warn = (message: string, hint: string): void => emit({ code: 'warning', host: host.name, message, hint });
    if (!wasRead(context, host)) warn('its scheduled backups are stored only on this host', 'make another one: slipway backup');
    else if (last?.host === host.name && !othersHaveOne)
      warn(
        `the last scheduled backup is stored only on the host being removed: ${last.path}`,
        'copy it from there, or make another one: slipway backup',
      );
  }
}

/**
 * Refuses a removal that would lose etcd quorum, or that treats a responding member as dead. `healthy` names the members that respond.
 * Throws REMOVE_UNSAFE (refused).
 *
 * @see https://etcd.io/docs/v3.6/op-guide/runtime-configuration/
 */
export function refuseUnsafe(context: Context, { dead, healthy }: { dead: boolean; healthy: ReadonlySet<string> }): void {
  const removed = plannedHosts(context);
  const names = (hosts: readonly Host[]): string => hosts.map(({ name }) => name).join(', ');
  const refuse = (what: string, hint: string): never => {
    throw new SlipwayError(what, { code: 'REMOVE_UNSAFE', category: 'refused', where: { host: removed[0]!.name }, hint });
  };
  const leaving = removed.filter(isEtcdMember);
  if (leaving.length > 1)
    refuse(
      `${names(leaving)} are etcd members, and only one may leave at a time`,
      `in this order, one after the other: ${leaving.map(({ name }) => `slipway remove ${name}`).join('; ')}`,
    );
  const [member] = leaving;
  const members = listedMembers(context)?.members.filter(({ learner }) => !learner);
  if (!member) return;
  if (!members)
    return refuse(
      'etcd does not respond on any remaining control plane, so no member can be removed',
      'bring the others up first: slipway status shows what is down',
    );
  if (!members.some(({ name }) => name === member.name)) return;
  if (dead && healthy.has(member.name))
    refuse(`${member.name} is not dead: its etcd member responds`, 'remove it without --dead, or turn it off first');
  const others = members.filter(({ name }) => name !== member.name && healthy.has(name)).length;
  const now = others + (healthy.has(member.name) ? 1 : 0);
  const down = members
    .filter(({ name }) => name !== member.name && !healthy.has(name))
    .map(({ name }) => name || 'a member that never started');
  const hint = down.length > 0 ? `bring up first: ${down.join(', ')}` : `it needs ${member.name} itself: start it`;
  if (now < quorumOf(members.length))
    refuse(`etcd has no quorum: ${now} of its ${members.length} members respond, and ${quorumOf(members.length)} must`, hint);
  if (others < quorumOf(members.length - 1))
    refuse(
      `without ${member.name} etcd would have ${others} healthy ${others === 1 ? 'member' : 'members'} of ${members.length - 1}, and needs ${quorumOf(members.length - 1)}`,
      hint,
    );
}
