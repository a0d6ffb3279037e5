import { SlipwayError } from '../../base/errors.ts';
import { list } from '../../base/words.ts';
import { etcd } from '../../components/etcd.ts';
import { serverComponents } from '../../components/index.ts';
import { isControlPlane, isEtcdMember } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { quorumOf, votersOf } from '../../view/members.ts';
import type { Context } from '../context/context.ts';
import { hasUnit, serves } from './turn.ts';

/**
 * The etcd members and control planes among `hosts`, in the order of a rolling update. Members come first, because a control plane may
 * present certificates of a CA that is new to them. Within each group, unhealthy hosts come first: the others cannot be spared until those
 * are back.
 */
export function serverOrder(context: Context, hosts: readonly Host[]): Host[] {
  const isUnhealthy = (host: Host): boolean =>
    serverComponents.some(({ name }) => hasUnit(context, host, `${name}.service`) && !serves(context, host, `${name}.service`));
  return [hosts.filter(isEtcdMember), hosts.filter((host) => isControlPlane(host) && !isEtcdMember(host))].flatMap((group) => [
    ...group.filter(isUnhealthy),
    ...group.filter((host) => !isUnhealthy(host)),
  ]);
}

/**
 * Throws QUORUM_AT_RISK (refused) if stopping these hosts one after the other would cost etcd its quorum because other members are down.
 */
export function refuseStoppingQuorum(context: Context, order: readonly Host[]): void {
  const voters = votersOf(context);
  const quorum = quorumOf(voters.length);
  // With one or two members, every restart is an outage.
  if (voters.length === quorum) return;
  let down = voters.filter((host) => !serves(context, host, `${etcd.name}.service`));
  for (const host of order.filter((one) => voters.includes(one))) {
    if (!down.includes(host) && voters.length - down.length <= quorum) {
      const names = down.map(({ name }) => name);
      throw new SlipwayError(`etcd on ${host.name} cannot be stopped while it is not running on ${list(names)}`, {
        code: 'QUORUM_AT_RISK',
        category: 'refused',
        where: { host: host.name },
        hint: `etcd has ${voters.length} members and needs ${quorum}: bring ${list(names)} back, or remove it (slipway remove ${names[0]!} --dead), and run the command again`,
      });
    }
    // Its gate has passed before the next host is stopped.
    down = down.filter((other) => other !== host);
  }
}
