import type { Kube } from '../../kube/client.ts';
import { CORDONED } from '../../view/nodes.ts';
import { apiTask } from '../steps/api-task.ts';
import { getNode, nodeNames, nodeRef } from './nodes.ts';
import { retry } from './retry.ts';

const UNSCHEDULABLE = { spec: { unschedulable: true } };

/** With a `reason`, the cordon is temporary: the node is annotated for `uncordonNode`, unless an administrator has already cordoned it. */
export async function cordon(kube: Kube, node: string, reason?: string): Promise<void> {
  if (reason === undefined) return kube.patch(nodeRef(node), UNSCHEDULABLE);
  if ((await getNode(kube, node))?.spec.unschedulable) return;
  await kube.patch(nodeRef(node), { ...UNSCHEDULABLE, metadata: { annotations: { [CORDONED]: reason } } });
}

/** Cordons the nodes of the action's `each` permanently. */
export const cordonNodes = apiTask<Record<string, never>>('cordon-nodes', (_, tools) =>
  retry(tools, () => tools.kube.patchAll(nodeNames(tools.each), UNSCHEDULABLE)),
);

/** Lifts a temporary cordon of Slipway, and no other. */
export const uncordonNode = apiTask<{ node: string }>('uncordon-node', ({ node }, tools) =>
  retry(tools, async () => {
    if ((await getNode(tools.kube, node))?.metadata.annotations[CORDONED] === undefined) return;
    await tools.kube.patch(nodeRef(node), { metadata: { annotations: { [CORDONED]: null } }, spec: { unschedulable: null } });
  }),
);
