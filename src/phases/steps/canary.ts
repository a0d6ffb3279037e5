import * as z from 'zod';
import { scriptOf } from '../../base/scripts.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { ScriptAction } from '../../engine/step.ts';
import { objectsIn } from './manifests.ts';

/** Seconds that the pod gets to become ready or to exit. */
const PATIENCE = 60;

const volume = z.looseObject({ configMap: z.looseObject({ name: z.string() }).optional() });
const deploymentSchema = z.object({
  kind: z.literal('Deployment'),
  metadata: z.object({ name: z.string(), namespace: z.string() }),
  spec: z.object({ template: z.object({ spec: z.looseObject({ volumes: z.array(volume).default([]) }) }) }),
});

const copyOf = (name: string): string => `${name}-canary`;

/**
 * Tries the ConfigMaps of the manifest `text` in one pod of its Deployment before `action` applies it. Running pods share the live ConfigMaps: with a
 * broken one applied, none of them would survive a restart, and an interrupted run could not roll it back.
 */
export function afterCanary(action: ScriptAction, text: string): ScriptAction {
  const objects = objectsIn(text);
  const configMaps = objects.filter(({ kind }) => kind === 'ConfigMap');
  const [deployment] = objects.flatMap((object) => deploymentSchema.safeParse(object).data ?? []);
  if (deployment === undefined || configMaps.length === 0) return action;
  const { name, namespace } = deployment.metadata;
  // Without the Deployment's labels, the pod gets no traffic from its Service.
  const metadata = (of: string): object => ({ name: copyOf(of), namespace, labels: { 'slipway.dev/canary': name } });
  const { topologySpreadConstraints: _, volumes, ...spec } = deployment.spec.template.spec;
  const mounted = volumes.map(({ configMap, ...rest }) =>
    configMap ? { ...rest, configMap: { ...configMap, name: copyOf(configMap.name) } } : rest,
  );
  const items = [
    ...configMaps.map((configMap) => ({ ...configMap, metadata: metadata(configMap.metadata.name) })),
    { apiVersion: 'v1', kind: 'Pod', metadata: metadata(name), spec: { ...spec, volumes: mounted, restartPolicy: 'Never' } },
  ];
  const OBJECTS = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  const values = { KUBECTL, NAMESPACE: namespace, LABEL: `slipway.dev/canary=${name}`, POD: copyOf(name), OBJECTS, PATIENCE };
  return { ...action, script: scriptOf('phases/canary', values) + action.script };
}
