import { SlipwayError } from '../../base/errors.ts';
import { list } from '../../base/words.ts';
import { etcd } from '../../components/etcd.ts';
import { kubeApiserver } from '../../components/kube-apiserver.ts';
import { etcdMembers, isEtcdMember, isServer, servers } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Plan } from '../../engine/plan.ts';
import type { Step } from '../../engine/step.ts';
import { plannedHosts, wasRead, type Context } from '../../phases/context/context.ts';
import type { Removal } from '../../phases/remove/removal.ts';
import { cautions } from '../../phases/reset/limited.ts';
import { serves } from '../../phases/rollout/turn.ts';
import { promotedStep, spaceStep, unitStep } from '../../phases/steps/step-ids.ts';
import {
  healthyMembers,
  knownMembers,
  hasNoSpaceAlarm,
  lostMember,
  MEMBER_HEALTH,
  peerUrl,
  quorumOf,
  refuseSplitEtcd,
  votersOf,
  type KnownMembers,
} from '../../view/members.ts';
import { refuseUnsafe } from './leaving.ts';
import type { CheckTools } from '../tools.ts';

/** Refuses to remove hosts if etcd would lose quorum without them. */
export const refuseLosingQuorum =
  ({ dead }: Pick<Removal, 'dead'>) =>
  async (context: Context, open: CheckTools): Promise<void> => {
    const healthy = plannedHosts(context).some(isEtcdMember) ? await respondingMembers(context, open) : new Set<string>();
    refuseUnsafe(context, { dead, healthy });
  };

/** With --limit the rest of the cluster keeps running: warns of what it loses, and refuses what would break it. */
export async function protectRemainingHosts(context: Context, open: CheckTools): Promise<void> {
  if (context.limit === undefined) return;
  for (const caution of cautions(context, await respondingMembers(context, open))) open.emit({ code: 'warning', ...caution });
}

/** Names of the etcd members that respond, as seen from the control plane that listed them. Throws ETCD_SPLIT (refused). */
async function respondingMembers(context: Context, { runner }: Pick<CheckTools, 'runner'>): Promise<Set<string>> {
  refuseSplitEtcd(context);
  const known = knownMembers(context);
  if (known === undefined) return new Set();
  return healthyMembers(known, (await (await runner(known.by.name)).run(MEMBER_HEALTH)).stdout, { despiteAlarms: true });
}

/**
 * Refuses to restart an etcd member while another is down, if that would lose quorum. It is allowed if quorum is already lost, or if all
 * members are up: two members can never spare one. Throws QUORUM_AT_RISK (refused).
 */
export function refuseRestartLosingQuorum(steps: readonly Step[], context: Context): void {
  const serving = (host: Host): boolean => serves(context, host, 'etcd.service');
  const planned = plannedHosts(context);
  const restarted = planned.find((host) => serving(host) && steps.some(({ id }) => id === unitStep(host, etcd)));
  if (restarted === undefined) return;
  const members = votersOf(context);
  const there = members.filter((member) => planned.includes(member) || serving(member));
  const quorum = quorumOf(members.length);
  if (there.length === members.length || there.length !== quorum) return;
  const away = members.filter((member) => !there.includes(member)).map(({ name }) => name);
  throw new SlipwayError(
    `etcd on ${restarted.name} cannot be restarted while ${list(away)} ${away.length === 1 ? 'does' : 'do'} not respond`,
    {
      code: 'QUORUM_AT_RISK',
      category: 'refused',
      where: { host: restarted.name },
      hint: `etcd has ${members.length} members and needs ${quorum}: bring ${list(away)} back, or remove it (slipway remove ${away[0]!} --dead), and run the command again`,
    },
  );
}

/** While etcd rejects writes, no member reports healthy and a restarted API server never becomes ready. Throws ETCD_FULL (refused). */
export function refuseRestartWithoutSpace(steps: readonly Step[], context: Context): void {
  const members = etcdMembers(context.cluster);
  const full = members.find((host) => hasNoSpaceAlarm(context, host));
  if (full === undefined) return;
  const ids = new Set(steps.map(({ id }) => id));
  const restarts = (host: Host): boolean =>
    [etcd, kubeApiserver].some((component) => ids.has(unitStep(host, component)) && serves(context, host, `${component.name}.service`));
  if (members.some((host) => ids.has(spaceStep(host))) || !servers(context.cluster).some(restarts)) return;
  throw new SlipwayError('etcd has used up its quota (NOSPACE): components restarted now would not become healthy', {
    code: 'ETCD_FULL',
    category: 'refused',
    where: { host: full.name },
    hint: 'slipway repair frees space. If it fills up again, delete objects first, which the API still allows; a higher quota can be applied afterwards',
  });
}

/** The hosts that the plan adds to etcd, in order. */
const joiningIn = (steps: readonly Step[], context: Context, { by }: KnownMembers): Host[] =>
  steps.flatMap(({ id }) => etcdMembers(context.cluster).filter((host) => id === promotedStep(by, host)));

/** etcd allows one learner at a time, and an abandoned join leaves its learner behind. Throws LEARNER_IN_THE_WAY (refused). */
export function refuseSecondLearner(steps: readonly Step[], context: Context): void {
  const known = knownMembers(context);
  if (known === undefined) return;
  const joining = joiningIn(steps, context, known);
  const left = known.members.find((member) => member.learner && !joining.some((host) => peerUrl(host) === member.peerUrl));
  if (left === undefined || joining.length === 0) return;
  const name = left.name || 'NAME';
  throw new SlipwayError(
    `${list(joining.map((host) => host.name))} cannot be added to etcd, which still has a learner at ${left.peerUrl}`,
    {
      code: 'LEARNER_IN_THE_WAY',
      category: 'refused',
      where: { host: joining[0]!.name },
      hint:
        `its join did not finish. List that host in the cluster file, with its name, the address ${new URL(left.peerUrl).hostname} and the roles of the other members: ` +
        `slipway join ${name} then resumes the join, and slipway remove ${name} removes it, with --dead if it is gone`,
    },
  );
}

/**
 * etcd accepts a new member, even a learner, only if the responding members would be a majority of the enlarged cluster. A single member
 * always accepts one (etcd, server/etcdserver/server.go, mayAddMember). Throws QUORUM_AT_RISK (refused).
 */
export async function refuseAddingWhileMembersDown(
  steps: readonly Step[],
  context: Context,
  open: Pick<CheckTools, 'runner'>,
): Promise<void> {
  const known = knownMembers(context);
  const joining = known ? joiningIn(steps, context, known) : [];
  if (known === undefined || joining.length === 0) return;
  const answering = await respondingMembers(context, open);
  // At least the member that just listed the others responds, so an empty result means that the health query failed.
  if (answering.size === 0) return;
  const started = etcdMembers(context.cluster).filter(
    (host) => !joining.includes(host) && steps.some(({ id }) => id === unitStep(host, etcd)),
  );
  const voters = known.members.filter(({ learner }) => !learner);
  let down = voters.filter((member) => !answering.has(member.name) && !started.some((host) => peerUrl(host) === member.peerUrl));
  let up = voters.length - down.length;
  for (const host of joining) {
    const lost = lostMember(context, host, known.members);
    down = down.filter((member) => member !== lost);
    const isAdded = lost === undefined && known.members.some((member) => member.peerUrl === peerUrl(host));
    const needed = quorumOf(up + down.length + 1);
    if (!isAdded && down.length > 0 && up < needed) {
      const away = down.map((member) => member.name || member.peerUrl);
      throw new SlipwayError(`${host.name} cannot be added to etcd while ${list(away)} ${away.length === 1 ? 'does' : 'do'} not respond`, {
        code: 'QUORUM_AT_RISK',
        category: 'refused',
        where: { host: host.name },
        hint: `etcd accepts a new member only while ${needed} of its ${up + down.length} respond: bring ${list(away)} back, or remove dead members first (slipway remove ${down[0]!.name || 'HOST'} --dead), and run the command again`,
      });
    }
    up += 1;
  }
}

/**
 * A server may go down only while the others stay as they were read; otherwise two runs with --limit could take two down at once. So a plan
 * that changes a server relies on all servers that responded. Steps run on a control plane for a worker change no server.
 */
export function serversReliedOn({ steps }: Pick<Plan, 'steps'>, context: Context): string[] {
  const changed = new Set(steps.map(({ host, concerns }) => concerns ?? host));
  if (!plannedHosts(context).some((host) => isServer(host) && changed.has(host.name))) return [];
  return servers(context.cluster).flatMap((host) => (wasRead(context, host) ? [host.name] : []));
}
