import pLimit from 'p-limit';
import * as z from 'zod';
import { groupBy } from '../../base/group.ts';
import { readAnswer } from '../../kube/answer.ts';
import { budgetsOf, listBudgets, type Budget } from '../../kube/budgets.ts';
import { isKubeError } from '../../kube/errors.ts';
import { isReady, printable, qualifiedName } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import { oncePerContext } from '../context/context.ts';
import { apiTask, type TaskTools } from '../steps/api-task.ts';
import type { DrainOptions } from '../steps/drain.ts';
import { cordon } from './cordon.ts';
import { blockerOf, drainFailed, type Blocker } from './drain-failure.ts';
import { hasFinished, isTerminating, isUnmanaged, PARALLEL_REQUESTS, podsOn, staysOnNode, type Pod } from './pods.ts';
import { retry, waitUntil } from './retry.ts';
import { waitForRelease } from './volumes.ts';

export interface DrainParameters extends DrainOptions {
  node: string;
  /** Whether a kubelet reports that pods have terminated. */
  kubelet: boolean;
  /** Why the node is cordoned temporarily, such as `upgrade`. Absent: the node is being removed. */
  reason?: string;
}

/** Each drain polls the API, and gives the scheduler pods to place. */
const slotsOf = oncePerContext(() => pLimit(5));

const EVICTION_RETRY_MS = 5000;

/** Cordons a node, evicts its pods, and waits until they are gone. Throws DRAIN_FAILED, which names what holds each remaining pod. */
export const drainNode = apiTask<DrainParameters>('drain-node', (drain, tools) =>
  slotsOf(tools.context)(async () => {
    // Ctrl-C may have come while this drain was queued.
    await tools.clock.sleep(0, tools.signal);
    await retry(tools, () => cordon(tools.kube, drain.node, drain.reason));
    const blockers = await evictPods(drain, tools).catch((error: unknown): Blocker[] => {
      if (!isKubeError(error)) throw error;
      return [{ cause: 'refused', text: `${error.message}: ${error.evidence ?? ''}` }];
    });
    if (blockers !== undefined) throw drainFailed(drain.node, blockers);
    // The kubelet unmounts volumes after their pods are gone, and a removal is about to stop it.
    if (drain.reason === undefined && drain.kubelet) await waitForRelease(tools, drain.node, 'volumesInUse');
  }),
);

/** Returns what holds the remaining pods, or undefined when all are gone. */
async function evictPods(drain: DrainParameters, tools: TaskTools): Promise<Blocker[] | undefined> {
  const { kube, clock, progress } = tools;
  const isOverdue = await overdueCheck(drain, tools);
  const movablePods = async (): Promise<Pod[]> => (await podsOn(kube, drain.node)).filter((pod) => !staysOnNode(pod) && !isOverdue(pod));
  const currentBudgets = async (): Promise<Budget[]> => (drain.force ? [] : listBudgets(kube));

  let remaining = await movablePods();
  if (remaining.length === 0) return undefined;
  let budgets = await currentBudgets();
  const refusals = new Map<string, string>();
  const blockersOf = (pods: readonly Pod[]): Blocker[] =>
    pods.flatMap((pod) => blockerOf(pod, { budgets, refusals, kubelet: drain.kubelet }) ?? []);
  if (!drain.force && remaining.some(isUnmanaged)) return blockersOf(remaining);

  // Only these: a controller whose pods tolerate the cordon would put new ones on the node forever.
  const uids = new Set(remaining.map(({ metadata }) => metadata.uid));
  const accepted = new Set<string>();
  const shown = new Set<string>();
  const isRefused = (pod: Pod): boolean => refusals.has(pod.metadata.uid);
  const isHopeless = (pod: Pod): boolean => isRefused(pod) && blockersOf([pod])[0]?.cause === 'budgets';

  /** Stops at the first refusal, which the other pods of the queue would get too. */
  const evictQueue = async (queue: readonly Pod[]): Promise<void> => {
    for (const pod of queue) {
      const refusal = await requestEviction(pod, drain, tools);
      if (refusal !== undefined) return void refusals.set(pod.metadata.uid, refusal);
      refusals.delete(pod.metadata.uid);
      accepted.add(pod.metadata.uid);
    }
  };

  let nextEviction = 0;
  await waitUntil(tools, drain.timeout, async () => {
    const pending = remaining.filter(({ metadata }) => !accepted.has(metadata.uid));
    if (pending.length > 0 && clock.now() >= nextEviction) {
      await pLimit(PARALLEL_REQUESTS).map(groupBy(pending, (pod) => queueOf(pod, budgets)).values(), evictQueue);
      nextEviction = clock.now() + EVICTION_RETRY_MS;
      if (pending.some(isRefused)) budgets = await currentBudgets();
      for (const { text } of blockersOf(pending.filter(isRefused))) {
        if (!shown.has(text)) progress(text);
        shown.add(text);
      }
    }
    const before = remaining;
    remaining = (await movablePods()).filter(({ metadata }) => uids.has(metadata.uid));
    const left = new Set(remaining.map(qualifiedName));
    for (const name of before.map(qualifiedName)) if (!left.has(name)) progress(`${name} evicted`);
    return remaining.every(isHopeless);
  });
  return remaining.length === 0 ? undefined : blockersOf(remaining);
}

/** Ready pods of one PodDisruptionBudget share its allowance. The API decides about every other pod separately. */
function queueOf(pod: Pod, budgets: readonly Budget[]): Budget | Pod {
  const [budget, second] = budgetsOf(pod, budgets);
  return budget && !second && isReady(pod) && !isTerminating(pod) && !hasFinished(pod) ? budget : pod;
}

/** Returns the API's message if it refuses. */
async function requestEviction({ metadata }: Pod, drain: DrainParameters, { kube }: TaskTools): Promise<string | undefined> {
  const { namespace, name, uid } = metadata;
  // A node that may come back keeps the full grace period. Never 0: a StatefulSet would start a second instance at once.
  const isHurried = !drain.kubelet && (drain.force || drain.reason === undefined);
  const options = { preconditions: { uid }, ...(isHurried ? { gracePeriodSeconds: 1 } : {}) };
  try {
    await (drain.force ? kube.delete({ resource: resources.pods, namespace, name }, options) : kube.evict({ namespace, name }, options));
    return undefined;
  } catch (error) {
    if (!isKubeError(error)) throw error;
    return printable(error.evidence || error.message);
  }
}

/**
 * Whether a drain stops waiting for a pod whose grace period has ended. Without a kubelet, the pod is deleted with its node or when the
 * kubelet is back. With --force, a finalizer may not hold it forever.
 */
async function overdueCheck({ kubelet, force }: DrainParameters, { runner, clock }: TaskTools): Promise<(pod: Pod) => boolean> {
  if (kubelet && !force) return () => false;
  const toleranceMs = kubelet ? 30_000 : 1000;
  // The API server sets the deadline by its own clock, from which that of this machine may differ.
  const offset = 1000 * readAnswer(runner.host, (await runner.run('date +%s')).stdout, z.number()) - clock.now();
  return ({ metadata: { deletionTimestamp } }) =>
    deletionTimestamp !== undefined && clock.now() + offset - Date.parse(deletionTimestamp) > toleranceMs;
}
