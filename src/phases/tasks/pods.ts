import pLimit from 'p-limit';
import * as z from 'zod';
import type { Kube } from '../../kube/client.ts';
import { isKubeError } from '../../kube/errors.ts';
import { metadataSchema, podSchema } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';

/** The fields of a Pod that decide how it leaves its node. */
const leavingPodSchema = podSchema.extend({
  metadata: metadataSchema.extend({
    uid: z.string(),
    annotations: z.object({ 'kubernetes.io/config.mirror': z.string().optional() }).default({}),
    ownerReferences: z.array(z.object({ kind: z.string(), controller: z.boolean().default(false) })).default([]),
    finalizers: z.array(z.string()).default([]),
  }),
});

export type Pod = z.output<typeof leavingPodSchema>;

export const podsOn = (kube: Kube, node: string): Promise<Pod[]> =>
  kube.list(resources.pods, leavingPodSchema, { fieldSelector: `spec.nodeName=${node}` });

const controllerOf = ({ metadata }: Pod): string | undefined => metadata.ownerReferences.find(({ controller }) => controller)?.kind;

export const hasFinished = ({ status }: Pod): boolean => status.phase === 'Succeeded' || status.phase === 'Failed';

export const isTerminating = ({ metadata }: Pod): boolean => metadata.deletionTimestamp !== undefined;

/** DaemonSet pods and static pods would be recreated on the same node. */
export const staysOnNode = (pod: Pod): boolean =>
  controllerOf(pod) === 'DaemonSet' || pod.metadata.annotations['kubernetes.io/config.mirror'] !== undefined;

/** It is running, and nothing would recreate it. */
export const isUnmanaged = (pod: Pod): boolean => controllerOf(pod) === undefined && !hasFinished(pod) && !isTerminating(pod);

/** Each request is one kubectl process on the control plane. */
export const PARALLEL_REQUESTS = 4;

/** Deletes the pods of a node without waiting for its kubelet. Only safe when the node runs no pods any more. */
export async function forceDeletePods(kube: Kube, node: string): Promise<void> {
  await pLimit(PARALLEL_REQUESTS).map(await podsOn(kube, node), async ({ metadata: { namespace, name, uid } }) => {
    try {
      await kube.delete({ resource: resources.pods, namespace, name }, { gracePeriodSeconds: 0, preconditions: { uid } });
    } catch (error) {
      // A StatefulSet has already replaced the pod.
      if (!isKubeError(error) || error.reason !== 'Conflict') throw error;
    }
  });
}
