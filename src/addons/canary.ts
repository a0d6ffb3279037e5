import * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import type { WrittenObject } from '../config/manifests.ts';
import { isKubeError, orUnavailable } from '../kube/errors.ts';
import { resources } from '../kube/resources.ts';
import type { Session } from './object-set.ts';
import { hasExited, isReady, logOf, podSchema, type Pod } from './pods.ts';

/** Time for the pod to become ready or to exit. If it does neither, that proves nothing: the cluster may need this very change. */
const CANARY_SECONDS = 60;

const volume = z.looseObject({ configMap: z.looseObject({ name: z.string() }).optional() });
const deploymentSchema = z.object({
  kind: z.literal('Deployment'),
  metadata: z.object({ name: z.string(), namespace: z.string() }),
  spec: z.object({ template: z.object({ spec: z.looseObject({ volumes: z.array(volume).default([]) }) }) }),
});

const copyOf = (name: string): string => `${name}-canary`;

/**
 * Tries the ConfigMaps among the objects in one pod of their Deployment, before they are applied. Running pods share the live ConfigMaps: with a broken one
 * applied, none of them would survive a restart, and an interrupted run could not roll it back. Throws ADDON_FAILED if the pod exits.
 */
export async function tryInCanary(session: Session, objects: readonly WrittenObject[], summary: string): Promise<void> {
  const configMaps = objects.filter(({ kind }) => kind === 'ConfigMap');
  const [deployment] = objects.flatMap((object) => deploymentSchema.safeParse(object).data ?? []);
  if (deployment === undefined || configMaps.length === 0) return;
  const { name, namespace } = deployment.metadata;
  // Without the Deployment's labels, the pod gets no traffic from its Service.
  const metadata = (of: string): object => ({ name: copyOf(of), namespace, labels: { 'slipway.dev/canary': name } });
  const { topologySpreadConstraints: _, volumes, ...spec } = deployment.spec.template.spec;
  const copied = new Set(configMaps.map((configMap) => configMap.metadata.name));
  const mounted = volumes.map((one) =>
    one.configMap && copied.has(one.configMap.name) ? { ...one, configMap: { ...one.configMap, name: copyOf(one.configMap.name) } } : one,
  );
  const { kube } = session;
  const canary = { resource: resources.pods, namespace, name: copyOf(name) };
  const deletePod = (): Promise<void> => kube.delete(canary, { gracePeriodSeconds: 0 });
  let pod: Pod | undefined;
  try {
    await deletePod();
    await session.objects.apply(
      [
        ...configMaps.map((configMap) => ({ ...configMap, metadata: metadata(configMap.metadata.name) })),
        { apiVersion: 'v1', kind: 'Pod', metadata: metadata(name), spec: { ...spec, volumes: mounted, restartPolicy: 'Never' } },
      ],
      'slipway-canary',
    );
    await session.waitUntil(CANARY_SECONDS, async () => {
      pod = await kube.get(canary, podSchema);
      return pod === undefined || isReady(pod) || hasExited(pod);
    });
    if (pod !== undefined && hasExited(pod))
      throw new SlipwayError(`could not ${summary}`, {
        code: 'ADDON_FAILED',
        category: 'failed',
        evidence: `${await logOf(kube, canary, 10)}\nA test pod exited with the new configuration, so it was not applied. The running pods are unchanged.`,
        hint: 'fix the settings of the add-on in the cluster file',
      });
  } catch (error) {
    // A pod that cannot be created proves nothing either.
    if (!isKubeError(error)) throw error;
  } finally {
    await orUnavailable(deletePod());
    const copies = [...copied].map((one) => ({ apiVersion: 'v1', kind: 'ConfigMap', namespace, name: copyOf(one) }));
    await orUnavailable(session.objects.delete(copies));
  }
}
