import { conditionOf, namedSchema, nodeSchema, type NodeObject } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import { apiTask, type TaskTools } from '../steps/api-task.ts';
import { nodeNames } from './nodes.ts';
import { bestEffort, retry, waitUntil } from './retry.ts';
import { republishCas } from './trusted-cas.ts';

const namespace = 'kube-system';

/** Replaces the pods of Slipway's own Deployments in a rolling update, as `kubectl rollout restart` does. */
export function restartOwnDeployments(tools: TaskTools): Promise<void> {
  const { kube, clock } = tools;
  const annotations = { 'kubectl.kubernetes.io/restartedAt': new Date(clock.now()).toISOString() };
  return retry(tools, async () => {
    const own = await kube.list(resources.deployments, namedSchema, { namespace, labelSelector: 'app.kubernetes.io/managed-by=slipway' });
    const names = own.map(({ metadata: { name } }) => ({ apiVersion: 'apps/v1', kind: 'Deployment', namespace, name }));
    await kube.patchAll(names, { spec: { template: { metadata: { annotations } } } });
  });
}

export const restartServices = apiTask<Record<string, never>>('restart-services', (_, tools) => restartOwnDeployments(tools));

/**
 * Restarts the cluster services on restored data. Nothing here fails a restore: a webhook that refuses the restart may depend on later
 * steps, and the services recover without it, only more slowly.
 */
export const restartRestoredServices = apiTask<{ republish: boolean }>('restart-restored-services', async ({ republish }, tools) => {
  await bestEffort(waitForDepartedNodes(tools));
  await bestEffort(restartOwnDeployments(tools));
  if (republish) await bestEffort(republishCas(tools));
});

/** The controller manager notices a missing node after 50 seconds (--node-monitor-grace-period). */
const DEPARTURE_SECONDS = 90;

const isUnknown = (node: NodeObject): boolean => conditionOf(node, 'Ready')?.status === 'Unknown';

/** Nodes of the backup that have left the cluster file still count as ready, and would get the new pods. */
async function waitForDepartedNodes(tools: TaskTools): Promise<void> {
  const { kube, context } = tools;
  const hosts = new Set(context.cluster.hosts.map(({ name }) => name));
  const departed = (await kube.list(resources.nodes, namedSchema)).map(({ metadata }) => metadata.name).filter((name) => !hosts.has(name));
  await waitUntil(tools, DEPARTURE_SECONDS, async () => (await kube.getAll(nodeNames(departed), nodeSchema)).every(isUnknown));
}
