import * as z from 'zod';
import { groupBy } from '../base/group.ts';
import { once } from '../base/once.ts';
import { budgetsOf, listBudgets, type Budget } from '../kube/budgets.ts';
import type { Kube } from '../kube/client.ts';
import { metadataSchema, qualifiedName } from '../kube/objects.ts';
import { resources } from '../kube/resources.ts';
import { podVolumesSchema } from './local-data.ts';
import { podPlacementSchema, type Placement } from './placement.ts';

const podSchema = z.object({
  metadata: metadataSchema.extend({
    ownerReferences: z.array(z.object({ kind: z.string(), controller: z.boolean().default(false) })).default([]),
  }),
  spec: podPlacementSchema.extend({ nodeName: z.string().default(''), volumes: podVolumesSchema }),
  status: z.object({ phase: z.string() }),
});

/** A pod that a drain of its node would evict. */
export interface EvictablePod {
  /** `NAMESPACE/NAME` */
  name: string;
  metadata: z.output<typeof metadataSchema>;
  /** Empty until it is scheduled. */
  node: string;
  isRunning: boolean;
  isTerminating: boolean;
  hasController: boolean;
  volumes: z.output<typeof podVolumesSchema>;
  placement: Placement;
}

/** Pods of a DaemonSet stay on their node, and so do static pods, whose controller is the Node. */
const STAYING = ['DaemonSet', 'Node'];

/** The evictable pods of all nodes. Listed once for each client, so that several checks share the result. */
export const evictablePods = once(async (kube: Kube): Promise<EvictablePod[]> => {
  const pods = await kube.list(resources.pods, podSchema, { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' });
  return pods.flatMap(({ metadata, spec, status }) => {
    const controller = metadata.ownerReferences.find((owner) => owner.controller)?.kind;
    if (controller !== undefined && STAYING.includes(controller)) return [];
    const { nodeName: node, volumes, nodeSelector, tolerations, affinity } = spec;
    return {
      name: qualifiedName({ metadata }),
      metadata,
      node,
      isRunning: status.phase === 'Running',
      isTerminating: metadata.deletionTimestamp !== undefined,
      hasController: controller !== undefined,
      volumes,
      placement: { nodeSelector, tolerations, affinity: affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? {} },
    };
  });
});

export interface GuardedPod extends EvictablePod {
  /** `NAMESPACE/NAME` of the PodDisruptionBudget. */
  budget: string;
  status: Budget['status'];
}

/** The evictable pods under a PodDisruptionBudget, once for each that covers them. */
export const guardedPods = once(async (kube: Kube): Promise<GuardedPod[]> => {
  const budgets = (await listBudgets(kube)).filter(({ status }) => status.expectedPods > 0);
  if (budgets.length === 0) return [];
  const byNamespace = groupBy(budgets, ({ metadata }) => metadata.namespace);
  return (await evictablePods(kube)).flatMap((pod) =>
    budgetsOf(pod, byNamespace.get(pod.metadata.namespace) ?? []).map((budget) => ({
      ...pod,
      budget: qualifiedName(budget),
      status: budget.status,
    })),
  );
});

/** The API checks no PodDisruptionBudget when it evicts a pod that is pending or already terminating. */
export const needsAllowance = ({ isRunning, isTerminating }: GuardedPod): boolean => isRunning && !isTerminating;
