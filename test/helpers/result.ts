import { OBSERVER_LABEL } from '../../src/checks/verify/smoke-test-objects.ts';
import type { TestLab } from './lab.ts';
import { helperScript } from './scripts.ts';

/**
 * What an installation amounts to: files with their modes and contents, units, users, objects in the cluster. Left out is what is
 * another in every installation: the cluster's name, keys, certificates and what holds them, digests that count how often a certificate was issued, and the number
 * of the lab's network.
 */
const RESULT = helperScript('result');

const OBJECTS = 'get namespaces,nodes,serviceaccounts,configmaps,services,deployments,clusterroles,clusterrolebindings -A -o name';

/** By host, and the objects in the cluster. A verification does not wait until its namespaces are gone. */
export async function resultOf(lab: TestLab): Promise<Record<string, string>> {
  await lab.kubectl(`wait --for=delete namespace -l ${OBSERVER_LABEL} --timeout=120s`);
  return { ...(await lab.everywhere(RESULT.replaceAll('@cluster@', lab.name))), objects: await lab.kubectl(OBJECTS) };
}
