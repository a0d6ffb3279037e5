import { SlipwayError } from '../../base/errors.ts';
import { isControlPlane, isEtcdMember, isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { plannedHosts, stateOf, type Context } from '../context/context.ts';
import { nodeOf } from '../context/known-nodes.ts';
import { knownMembers, quorumOf, type Member } from '../../view/members.ts';

export interface Caution {
  host: string;
  message: string;
  hint: string;
}

/**
 * Warnings about what the remaining cluster loses if hosts are reset without being removed first. There are none if the whole cluster is
 * reset, and a cluster that has already lost quorum can always be reset. `healthy`: the names of the etcd members that respond.
 *
 * @throws SlipwayError RESET_UNSAFE (refused).
 */
export function cautions(context: Context, healthy: ReadonlySet<string>): Caution[] {
  const leaving = plannedHosts(context);
  const staying = context.cluster.hosts.filter((host) => !leaving.includes(host));
  const voters = knownMembers(context)?.members.filter(({ learner }) => !learner);
  const going = leaving.filter((host) => voters?.some(({ name }) => name === host.name));
  if (!staying.some(isControlPlane) || going.length === voters?.length) {
    const orphans = staying.filter((host) => isReady(context, host));
    if (orphans.length === 0) return [];
    throw unsafe(leaving, {
      message: `resetting ${names(leaving)} destroys the whole cluster, and ${names(orphans)} would be orphaned`,
      hint: 'slipway reset without --limit resets all hosts; for unreachable hosts, first run slipway remove HOST --dead',
    });
  }
  const answer = (voters ?? []).filter(({ name }) => healthy.has(name));
  const left = answer.filter(({ name }) => !going.some((host) => host.name === name)).length;
  const needed = quorumOf(voters?.length ?? 0);
  if (answer.length >= needed && left < needed)
    throw unsafe(going, {
      message: `without ${names(going)} etcd would have ${left} of its ${voters?.length} members, and needs ${needed}`,
      hint: `remove them from etcd first, one at a time: ${going.map(({ name }) => `slipway remove ${name}`).join('; ')}. The whole cluster: slipway reset without --limit`,
    });
  return leaving.flatMap((host) => caution(context, { host, members: going.includes(host) ? voters : undefined }) ?? []);
}

function caution(context: Context, { host, members }: { host: Host; members: readonly Member[] | undefined }): Caution | undefined {
  const { name } = host;
  if (members)
    return {
      host: name,
      message: `etcd still counts it as one of its ${members.length} members`,
      hint: `slipway remove ${name} takes it out first`,
    };
  if (!knownMembers(context) && isEtcdMember(host) && stateOf(context, host).units['etcd.service']?.active === 'active')
    return {
      host: name,
      message: 'etcd runs there, and no reachable control plane reports whether the others have a quorum without it',
      hint: 'slipway status shows what is down',
    };
  if (isNode(host) && isReady(context, host))
    return {
      host: name,
      message: 'it is a node of the running cluster, which loses its pods at once',
      hint: `slipway remove ${name} lets them start elsewhere first`,
    };
  return undefined;
}

const names = (hosts: readonly Host[]): string => hosts.map(({ name }) => name).join(', ');

function unsafe(hosts: readonly Host[], { message, hint }: { message: string; hint: string }): SlipwayError {
  return new SlipwayError(message, { code: 'RESET_UNSAFE', category: 'refused', where: { host: hosts[0]!.name }, hint });
}

const isReady = (context: Context, host: Host): boolean => nodeOf(context, host)?.ready === 'True';
