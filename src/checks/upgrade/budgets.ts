import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import { HELD_PODS, heldPods } from '../../view/held-pods.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** What no check can see beforehand: Longhorn and Rook do so. */
export const UNLESS_LIFTED = 'unless an operator lifts the budget when its node is drained';

/** A budget that wants all pods that there are lets none go, whoever waits how long; one whose pods are not all healthy may still come to it. */
export const budgets: UpgradeCheck = {
  id: 'budgets',
  title: 'PodDisruptionBudgets allow eviction',
  probe: `${HELD_PODS}s_held`,
  ofDrains: true,
  run({ drained, told }) {
    const all = heldPods(told);
    const living = groupBy(all, ({ budget }) => budget);
    const held = all.filter(({ node }) => drained.includes(node));
    return [...groupBy(held, ({ budget }) => budget)].map(([budget, pods]) => {
      const { wanted, healthy, counted: expected } = pods[0]!;
      // A budget with a number of pods counts those too that have ended. Where all others are healthy, none is to come.
      const counted = living.get(budget)!.length === healthy ? Math.min(healthy, expected) : expected;
      const stay = `${several(
        pods.map(({ pod, node }) => `${pod} on ${node}`),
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
