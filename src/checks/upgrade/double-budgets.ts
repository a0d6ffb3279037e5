import { groupBy } from '../../base/group.ts';
import { list, several } from '../../base/words.ts';
import { GUARDED_PODS, guardedPods } from '../../view/guarded-pods.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** The API server evicts no pod that two budgets select, whatever they allow. */
export const doubleBudgets: UpgradeCheck = {
  id: 'double-budgets',
  title: 'No pod to be evicted has more than one PodDisruptionBudget',
  probe: GUARDED_PODS,
  ofDrains: true,
  run({ drained, told }) {
    const moving = guardedPods(told).filter(({ node }) => drained.includes(node));
    const doubled = [...groupBy(moving, ({ pod }) => pod)]
      .filter(([, under]) => under.length > 1)
      .map(([pod, under]) => ({ where: `${pod} on ${under[0]!.node}`, budgets: list(under.map(({ budget }) => budget)) }));
    return [...groupBy(doubled, ({ budgets }) => budgets)].map(([budgets, pods]) =>
      finding(
        'error',
        `the PodDisruptionBudgets ${budgets} select the same pods, and Kubernetes does not evict a pod that has more than one: ${several(
          pods.map(({ where }) => where),
          'pods',
        )} cannot be evicted`,
        'delete all but one of these budgets, or narrow their selectors',
      ),
    );
  },
};
