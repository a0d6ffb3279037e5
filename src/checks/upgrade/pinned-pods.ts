import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { schedulableNodes } from '../../view/placement.ts';
import { guardedPods, needsAllowance } from '../../view/workloads.ts';
import { UNLESS_LIFTED } from './budgets.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/**
 * A PodDisruptionBudget allows the next eviction once the last evicted pod's replacement is ready, which never happens if no other node can
 * run it. A drain then evicts only as many pods as may be unavailable at once. A node is uncordoned before the next drain, so every drain
 * starts from the same state.
 */
export const pinnedPods: UpgradeCheck = {
  id: 'pinned-pods',
  title: 'Pods with a PodDisruptionBudget can be rescheduled on another node',
  ofDrains: true,
  async run({ drained, batches, kube, ...observed }) {
    const nodes = registeredNodes(observed);
    const pods = (await guardedPods(kube))
      .filter((pod) => needsAllowance(pod) && pod.status.disruptionsAllowed > 0 && drained.includes(pod.node))
      .map(({ budget, node, status, placement }) => ({
        budget,
        node,
        allowed: status.disruptionsAllowed,
        places: schedulableNodes(placement, nodes),
      }));
    return [...groupBy(pods, ({ budget }) => budget)].flatMap(([budget, held]) => {
      const what = `the PodDisruptionBudget ${budget} allows ${held[0]!.allowed} of its pods to be unavailable, and more than that can run only on`;
      const alone = [...new Set(held.map(({ node }) => node))].flatMap((node) => stuckAmong([node], held));
      if (alone.length > 0)
        return finding(
          'error',
          `${what} ${several(alone)}`,
          `give them a second node (see their nodeSelector, affinity and tolerations), or allow more to be unavailable, ${UNLESS_LIFTED}`,
        );
      const together = batches.flatMap((batch) => stuckAmong(batch, held));
      if (together.length === 0) return [];
      return finding('error', `${what} ${several(together)}, which are drained at once`, 'take one node at a time: --max-unavailable 1');
    });
  },
};

/**
 * The nodes that would get stuck in a batch that is cordoned together. A node that empties is upgraded and uncordoned, so they are stuck
 * only if the PodDisruptionBudget can be used up before any of them is empty.
 */
function stuckAmong(batch: readonly string[], pods: readonly { node: string; allowed: number; places: readonly string[] }[]): string[] {
  const pinned = pods.filter(({ node, places }) => batch.includes(node) && places.every((place) => batch.includes(place)));
  const nodes = [...new Set(pinned.map(({ node }) => node))];
  if (nodes.length === 0) return [];
  if (nodes.length < batch.length) return stuckAmong(nodes, pinned);
  return pinned.length - nodes.length >= pinned[0]!.allowed ? nodes : [];
}
