import { groupBy } from '../../base/group.ts';
import { list, several } from '../../base/words.ts';
import { guardedPods, needsAllowance } from '../../view/workloads.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** The API server never evicts a pod that two PodDisruptionBudgets select, whatever they allow. */
export const doubleBudgets: UpgradeCheck = {
  id: 'double-budgets',
  title: 'No pod to be evicted has more than one PodDisruptionBudget',
  ofDrains: true,
  async run({ drained, kube }) {
    const moving = (await guardedPods(kube)).filter((pod) => needsAllowance(pod) && drained.includes(pod.node));
    const doubled = [...groupBy(moving, ({ name }) => name)]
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
