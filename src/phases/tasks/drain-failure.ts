import { SlipwayError } from '../../base/errors.ts';
import { list } from '../../base/words.ts';
import { budgetsOf, type Budget } from '../../kube/budgets.ts';
import { qualifiedName } from '../../kube/objects.ts';
import { hasFinished, isUnmanaged, type Pod } from './pods.ts';

/** What can keep a pod on its node, in the order in which an error lists it, with the remedy and what --force does about it. */
const CAUSES = {
  budgets: { remedy: 'give each pod only one PodDisruptionBudget (kubectl get pdb -A -o wide shows their selectors)', forced: [] },
  budget: { remedy: 'make the PodDisruptionBudgets allow it (add replicas, or relax them)', forced: [] },
  unmanaged: { remedy: 'delete the pods that have no controller', forced: [] },
  slow: { remedy: 'give them longer (--timeout; for an upgrade, --drain-timeout)' },
  finalizers: {
    remedy: 'remove those finalizers, if no controller is left to do so',
    forced: ['waits only half a minute for a pod whose grace period has ended'],
  },
  unreachable: { remedy: 'wait until their grace period ends', forced: ['gives them one second to terminate'] },
  refused: { remedy: 'fix the reported problem' },
} satisfies Record<string, Cause>;

interface Cause {
  remedy: string;
  /** What --force does beyond its usual effects. Absent if it does not help. */
  forced?: readonly string[];
}

export interface Blocker {
  cause: keyof typeof CAUSES;
  text: string;
}

export interface DrainState {
  budgets: readonly Budget[];
  /** Whether a kubelet reports that pods have terminated. */
  kubelet: boolean;
  /** The API's message for each pod whose last eviction it refused, by uid. */
  refusals: ReadonlyMap<string, string>;
}

/** Why a pod is still on its node. Undefined if nothing is known to hold it. */
export function blockerOf(pod: Pod, { budgets, kubelet, refusals }: DrainState): Blocker | undefined {
  const blocker = (cause: Blocker['cause'], text: string): Blocker => ({ cause, text: `${qualifiedName(pod)} ${text}` });
  const { uid, finalizers, deletionTimestamp } = pod.metadata;
  if (deletionTimestamp !== undefined) {
    if (hasFinished(pod) && finalizers.length > 0)
      return blocker('finalizers', `has terminated, but is held by its finalizers: ${finalizers.join(' ')}`);
    return kubelet
      ? blocker('slow', `should have terminated by ${deletionTimestamp}, but still exists`)
      : blocker('unreachable', `may still run on a node that is not ready; its grace period ends at ${deletionTimestamp}`);
  }
  const refusal = refusals.get(uid);
  if (refusal === undefined && isUnmanaged(pod)) return blocker('unmanaged', 'has no controller to recreate it on another node');
  const [budget, second] = hasFinished(pod) ? [] : budgetsOf(pod, budgets);
  if (second) return blocker('budgets', 'has more than one PodDisruptionBudget, and Kubernetes evicts no such pod');
  if (budget?.status.disruptionsAllowed === 0) {
    const { desiredHealthy, currentHealthy } = budget.status;
    const needs = `requires ${desiredHealthy} healthy pods, and has ${currentHealthy}`;
    return blocker('budget', `cannot be evicted: the PodDisruptionBudget ${budget.metadata.name} ${needs}`);
  }
  return refusal === undefined ? undefined : blocker('refused', `cannot be evicted: ${refusal}`);
}

export function drainFailed(node: string, blockers: readonly Blocker[]): SlipwayError {
  const found = Object.entries<Cause>(CAUSES).flatMap(([name, cause]) => {
    const lines = blockers.filter((blocker) => blocker.cause === name).map(({ text }) => text);
    return lines.length === 0 ? [] : [{ ...cause, lines }];
  });
  const remedies = found.map(({ remedy }) => remedy).join('; ') || CAUSES.refused.remedy;
  const forced = [...found.flatMap((cause) => cause.forced ?? []), 'deletes pods without a controller', 'ignores PodDisruptionBudgets'];
  const force = found.some((cause) => cause.forced) ? `, or add --force, which ${list(forced)}` : '';
  return new SlipwayError(`could not cordon and drain ${node}`, {
    code: 'DRAIN_FAILED',
    category: 'failed',
    evidence: found.flatMap(({ lines }) => lines).join('\n'),
    hint:
      `${node} stays cordoned, and nothing else was done to it: ${remedies}, then run the same command again${force}; ` +
      `kubectl uncordon ${node} makes it schedulable again instead`,
  });
}
