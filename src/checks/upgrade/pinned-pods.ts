import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import { GUARDED_PODS, guardedPods } from '../../view/guarded-pods.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { placesFor } from '../../view/placement.ts';
import { UNLESS_LIFTED } from './budgets.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/**
 * A budget lets the next pod go when the one in the place of the last is ready, which it never is where no other node may have it: a drain gets as far as the
 * budget allows at once. Between two drains the node takes pods again, so that each begins as the first.
 */
export const pinnedPods: UpgradeCheck = {
  id: 'pinned-pods',
  title: 'Pods with a PodDisruptionBudget can be rescheduled on another node',
  probe: GUARDED_PODS,
  ofDrains: true,
  run({ drained, batches, told, ...observed }) {
    const nodes = registeredNodes(observed);
    const pods = guardedPods(told)
      .filter(({ node, allowed }) => allowed > 0 && drained.includes(node))
      .map((pod) => ({ ...pod, places: placesFor(pod.placement, nodes) }));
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

/** Of nodes that are cordoned together. One that gets empty has its turn and takes pods again: they are stuck if the budget can be used up before any is. */
function stuckAmong(batch: readonly string[], pods: readonly { node: string; allowed: number; places: readonly string[] }[]): string[] {
  const pinned = pods.filter(({ node, places }) => batch.includes(node) && places.every((place) => batch.includes(place)));
  const nodes = [...new Set(pinned.map(({ node }) => node))];
  if (nodes.length === 0) return [];
  if (nodes.length < batch.length) return stuckAmong(nodes, pinned);
  return pinned.length - nodes.length >= pinned[0]!.allowed ? nodes : [];
}
