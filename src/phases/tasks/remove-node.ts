import { parseAllDocuments } from 'yaml';
import * as z from 'zod';
import type { Shell } from '../../base/quote.ts';
import { namedSchema } from '../../kube/objects.ts';
import { NODES_RECORD, REMOVED } from '../../view/nodes.ts';
import { apiTask, type TaskTools } from '../steps/api-task.ts';
import { recordNodes } from './node-record.ts';
import { getNode, nodeNames, nodeRef } from './nodes.ts';
import { forceDeletePods } from './pods.ts';
import { bestEffort, retry, stepFailed, waitUntil } from './retry.ts';
import { detachVolumes } from './volumes.ts';

export interface NodeDeletion {
  node: string;
  /** The host cannot be reset, so its kubelet still has valid credentials. */
  dead: boolean;
  /** Runs on the control plane once the node is deleted, to release what the pod network stores about it. */
  cleanUp?: Shell;
}

const FINALIZER_SECONDS = 120;

export const deleteNode = apiTask<NodeDeletion>('delete-node', async ({ node, dead, cleanUp }, tools) => {
  const { kube, runner } = tools;
  if (dead) await blockKubelets(tools, [node]);
  await detachVolumes(tools, node);
  await retry(tools, () => kube.delete(nodeRef(node)));
  // Kubernetes would do it a minute later. Until then, Services such as the cluster DNS would route to these pods.
  if (dead) await retry(tools, () => forceDeletePods(kube, node));
  if (cleanUp !== undefined) {
    const { code, stderr } = await runner.run(`set -e\n${cleanUp}`, { timeoutMs: 600_000 });
    if (code !== 0) throw stepFailed(`could not remove the node ${node} from the pod network`, { evidence: stderr.trim() });
  }
  await waitUntilDeleted(tools, node);
});

/** The controllers of a node's finalizers may be gone themselves. */
async function waitUntilDeleted(tools: TaskTools, node: string): Promise<void> {
  let finalizers: readonly string[] = [];
  const isGone = await waitUntil(tools, FINALIZER_SECONDS, async () => {
    const found = await getNode(tools.kube, node);
    finalizers = found?.metadata.finalizers ?? [];
    return found === undefined;
  });
  if (isGone) return;
  throw stepFailed(`could not delete the node ${node}`, {
    evidence: [
      `the node ${node} is held by its finalizers: ${finalizers.join(' ')}`,
      `if their controllers no longer exist: kubectl patch node ${node} -p '{"metadata":{"finalizers":null}}'`,
    ].join('\n'),
  });
}

/** From now on, an admission policy keeps these kubelets from registering their nodes and renewing their certificates. */
async function blockKubelets(tools: TaskTools, nodes: readonly string[]): Promise<void> {
  const { kube, context } = tools;
  const manifest = context.render('cluster/removed-hosts.yaml.hbs', { removed: REMOVED, record: NODES_RECORD });
  const policy = parseAllDocuments(manifest).map((document) => document.toJS() as object);
  await retry(tools, () => kube.apply(policy, z.unknown(), { fieldManager: 'slipway-removed-hosts', force: true }));
  await retry(tools, () => recordNodes(kube, nodes, REMOVED));
}

/** Lets the kubelets of hosts that were removed as dead register again. */
export const readmitNodes = apiTask<{ nodes: readonly string[] }>('readmit-nodes', ({ nodes }, tools) =>
  retry(tools, () => recordNodes(tools.kube, nodes, null)),
);

/** After a restore: blocks the kubelets of removed hosts, and deletes the nodes and pods that the restored data has for them. */
export const removeRestoredNodes = apiTask<{ nodes: readonly string[]; optional: boolean }>(
  'remove-restored-nodes',
  ({ nodes, optional }, tools) => (optional ? bestEffort(removeNodes(tools, nodes)) : removeNodes(tools, nodes)),
);

async function removeNodes(tools: TaskTools, nodes: readonly string[]): Promise<void> {
  const { kube } = tools;
  await blockKubelets(tools, nodes);
  for (const { metadata } of await kube.getAll(nodeNames(nodes), namedSchema)) {
    await kube.delete(nodeRef(metadata.name));
    await forceDeletePods(kube, metadata.name);
  }
}
