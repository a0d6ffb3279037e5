import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import { guardedPods } from '../../view/workloads.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** No check can predict this. Longhorn and Rook do it. */
export const UNLESS_LIFTED = 'unless an operator lifts the budget when its node is drained';

/** A PodDisruptionBudget that requires all of its pods never allows an eviction. One with unhealthy pods may allow it later. */
export const budgets: UpgradeCheck = {
  id: 'budgets',
  title: 'PodDisruptionBudgets allow eviction',
  ofDrains: true,
  async run({ drained, kube }) {
    const all = (await guardedPods(kube)).filter(({ status }) => status.disruptionsAllowed === 0);
    const living = groupBy(all, ({ budget }) => budget);
    const held = all.filter(({ node }) => drained.includes(node));
    return [...groupBy(held, ({ budget }) => budget)].map(([budget, pods]) => {
      const { desiredHealthy: wanted, currentHealthy: healthy, expectedPods: expected } = pods[0]!.status;
      // A PodDisruptionBudget with an absolute number also counts finished pods. If all the others are healthy, no more are coming.
      const counted = living.get(budget)!.length === healthy ? Math.min(healthy, expected) : expected;
      const stay = `${several(
        pods.map(({ name, node }) => `${name} on ${node}`),
        'pods',
      )} cannot be evicted`;
      return wanted >= counted
        ? finding(
            'error',
            `the PodDisruptionBudget ${budget} requires ${wanted} healthy pods, and there are never more than ${counted}: ${stay}`,
            `add a replica, or allow one to be unavailable (maxUnavailable: 1), ${UNLESS_LIFTED}`,
          )
        : finding(
            'warning',
            `the PodDisruptionBudget ${budget} requires ${wanted} healthy pods, and ${healthy} of ${counted} are healthy now: ${stay} until more are`,
            'the upgrade waits for them when it drains their node, up to --drain-timeout: check why the others are not ready',
          );
    });
  },
};
