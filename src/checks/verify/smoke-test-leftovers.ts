import * as z from 'zod';
import { VERIFY_NAMESPACE_PREFIX } from '../../components/topology.ts';
import type { Kube } from '../../kube/client.ts';
import { orUnavailable } from '../../kube/errors.ts';
import { conditionOf, conditionsSchema, metadataSchema } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import { OBSERVER_LABEL, unlabelledNamespace } from './smoke-test-objects.ts';

const namespaceSchema = z.object({
  metadata: metadataSchema.extend({ creationTimestamp: z.string().transform((time) => Date.parse(time)) }),
  status: z.object({ phase: z.string(), conditions: conditionsSchema }),
});
type Namespace = z.output<typeof namespaceSchema>;

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

/**
 * Deletes the namespaces of earlier smoke tests, which remain when a control plane loses power. `current` is the running test's namespace.
 * Failures are left for the next smoke test.
 */
export async function removeLeftovers(kube: Kube, current: string): Promise<void> {
  const all = (await orUnavailable(kube.list(resources.namespaces, namespaceSchema, { labelSelector: OBSERVER_LABEL }))) ?? [];
  const own = all.find(({ metadata }) => metadata.name === current);
  if (own === undefined) return;
  for (const { metadata, status } of all.filter((namespace) => isLeftover(namespace, own))) {
    // A pod whose kubelet is down would keep its namespace.
    await orUnavailable(kube.deleteAll({ resource: resources.pods, namespace: metadata.name }, { gracePeriodSeconds: 0 }));
    if (status.phase !== 'Terminating') await orUnavailable(kube.delete({ resource: resources.namespaces, name: metadata.name }));
  }
}

function isLeftover(namespace: Namespace, { metadata: own }: Namespace): boolean {
  const { name, labels, creationTimestamp } = namespace.metadata;
  // Users may give the label to their own namespaces, to exempt them from a policy.
  if (!name.startsWith(VERIFY_NAMESPACE_PREFIX) || name === own.name || name === unlabelledNamespace(own.name)) return false;
  // While an aggregated API is down no namespace can be deleted, and each verification adds two empty ones.
  if (conditionOf(namespace, 'NamespaceContentRemaining')?.status === 'False') return false;
  // Both times are the API server's.
  const age = own.creationTimestamp - creationTimestamp;
  // Deleting a namespace takes some seconds; after a minute something blocks it.
  if (namespace.status.phase === 'Terminating' && age <= MINUTE) return false;
  // Only one verification runs on a host at a time, but another host's may still be running.
  return labels[OBSERVER_LABEL] === own.labels[OBSERVER_LABEL] || age > HOUR;
}
