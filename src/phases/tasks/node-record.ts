import type { Kube } from '../../kube/client.ts';
import { isKubeError } from '../../kube/errors.ts';
import { configMapSchema } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import { NODES_RECORD } from '../../view/nodes.ts';

const record = { resource: resources.configMaps, namespace: 'kube-system', name: NODES_RECORD };

/** The names of the nodes that have an entry in the ConfigMap NODES_RECORD. */
export const recordedNodes = async (kube: Kube): Promise<Set<string>> =>
  new Set(Object.keys((await kube.get(record, configMapSchema))?.data ?? {}));

/** Sets the entries of these nodes, or deletes them with `null`. Creates the ConfigMap if it is missing. */
export async function recordNodes(kube: Kube, names: readonly string[], value: string | null): Promise<void> {
  const metadata = { name: NODES_RECORD, labels: { 'app.kubernetes.io/managed-by': 'slipway' } };
  const data = Object.fromEntries(names.map((name) => [name, value]));
  try {
    await kube.patch(record, { metadata, data });
  } catch (error) {
    if (!isKubeError(error) || error.reason !== 'NotFound') throw error;
    if (value !== null) await kube.create(record, { apiVersion: 'v1', kind: 'ConfigMap', metadata, data });
  }
}
