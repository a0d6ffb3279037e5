import { resources } from '../../kube/resources.ts';
import type { StrandedVolume } from '../../view/local-data.ts';
import { apiTask, type TaskTools } from '../steps/api-task.ts';
import { changeTaints, getNode } from './nodes.ts';
import { forceDeletePods } from './pods.ts';
import { bestEffort, retry, waitUntil } from './retry.ts';

const RELEASE_SECONDS = 60;

/**
 * Waits until the node's status lists no such volumes. Running out of time is not a failure: DaemonSet pods keep their volumes, and
 * Kubernetes detaches those of a deleted node after six minutes.
 */
export const waitForRelease = (tools: TaskTools, node: string, field: 'volumesInUse' | 'volumesAttached'): Promise<void> =>
  bestEffort(waitUntil(tools, RELEASE_SECONDS, async () => !(await getNode(tools.kube, node))?.status[field].length));

const OUT_OF_SERVICE = { key: 'node.kubernetes.io/out-of-service', value: 'removed', effect: 'NoExecute' };

/**
 * Has Kubernetes detach the volumes of a node without a kubelet, so that they can follow their pods. This needs the Node object, so it
 * precedes its deletion.
 *
 * @see https://kubernetes.io/docs/concepts/cluster-administration/node-shutdown/#non-graceful-node-shutdown
 */
export async function detachVolumes(tools: TaskTools, name: string): Promise<void> {
  const { kube } = tools;
  const hasVolumes = await retry(tools, async () => {
    const node = await getNode(kube, name);
    if (!node?.status.volumesAttached.length) return false;
    await changeTaints(kube, [node], { set: [OUT_OF_SERVICE] });
    await forceDeletePods(kube, name);
    return true;
  });
  if (hasVolumes) await waitForRelease(tools, name, 'volumesAttached');
}

/** Deletes PersistentVolumes and their claims. */
export const deleteVolumes = apiTask<{ volumes: readonly Pick<StrandedVolume, 'name' | 'claim'>[] }>(
  'delete-volumes',
  async ({ volumes }, { kube }) => {
    for (const { name, claim } of volumes) {
      // The claim first: after an interruption, the next run finds the volume again.
      if (claim) await kube.delete({ resource: resources.persistentVolumeClaims, namespace: claim.namespace, name: claim.name });
      await kube.delete({ resource: resources.persistentVolumes, name });
    }
  },
);
