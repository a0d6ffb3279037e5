import { LOCAL_ETCDCTL } from '../../components/etcd.ts';
import { etcdOn, type Etcd, type Member } from '../../kube/etcd.ts';
import { apiTask } from '../steps/api-task.ts';
import { bestEffort, retry, stepFailed } from './retry.ts';

interface NewMember {
  name: string;
  peerUrl: string;
}

const memberAt = async (etcd: Etcd, url: string): Promise<Member | undefined> =>
  (await etcd.members()).find(({ peerUrl }) => peerUrl === url);

/**
 * `replaces`: the id that the host had before it lost its data.
 *
 * @see https://etcd.io/docs/v3.6/learning/design-learner/
 */
export const addLearner = apiTask<NewMember & { replaces?: string }>('add-etcd-learner', async ({ name, peerUrl, replaces }, tools) => {
  const etcd = etcdOn(tools.runner);
  if (replaces !== undefined) await retry(tools, () => etcd.remove(replaces));
  await retry(tools, async () => {
    if ((await memberAt(etcd, peerUrl)) === undefined) await etcd.addLearner(name, peerUrl);
  });
});

/**
 * etcd refuses until the learner has caught up. The request goes to the leader: another member would forward it without the name in the
 * client's certificate, which an etcd with users rejects (etcd, server/etcdserver/cluster_util.go, promoteMemberHTTP).
 */
export const promoteLearner = apiTask<NewMember & { timeout: number }>('promote-etcd-learner', ({ name, peerUrl, timeout }, tools) => {
  const etcd = etcdOn(tools.runner);
  const promote = async (): Promise<void> => {
    const member = await memberAt(etcd, peerUrl);
    if (member === undefined) throw stepFailed(`could not promote ${name}: it is not an etcd member`);
    if (!member.learner) return;
    const leader = await etcd.leaderUrl();
    if (leader === undefined) throw stepFailed(`could not promote ${name}: none of the reachable etcd members is the leader`);
    await etcd.at(leader).promote(member.id);
  };
  return retry(tools, promote, timeout);
});

export interface MemberRemoval {
  id: string;
  /** For a member that is reachable: its client URL, and the id of the member that should lead after it. */
  handOver?: { from: string; to: string };
}

export const removeMember = apiTask<MemberRemoval>('remove-etcd-member', async ({ id, handOver }, tools) => {
  const etcd = etcdOn(tools.runner);
  // Removing the leader causes an election, during which requests wait. A member that is not the leader refuses this.
  if (handOver) await bestEffort(etcd.at(handOver.from).moveLeader(handOver.to));
  await retry(tools, () => etcd.remove(id));
});

const START_SECONDS = 180;

/** Runs on the host of the only member, which keeps its previous peer URL whatever flags it starts with. */
export const updatePeerUrl = apiTask<{ peerUrl: string }>('update-etcd-peer-url', ({ peerUrl }, tools) => {
  const etcd = etcdOn(tools.runner, LOCAL_ETCDCTL);
  const update = async (): Promise<void> => {
    const [member] = await etcd.members();
    if (member && member.peerUrl !== peerUrl) await etcd.setPeerUrl(member.id, peerUrl);
  };
  return retry(tools, update, START_SECONDS);
});
