import * as z from 'zod';
import { kindOf, type ManifestObject } from '../config/manifests.ts';
import type { LiveObject } from '../kube/batches.ts';
import { CRD, JOB } from './data.ts';

/** Why an object is not ready. */
export interface Unready {
  why: string;
  /** Waiting longer will not help. */
  failed?: boolean;
}

/** Undefined: the object is ready. */
export type Readiness = (live: LiveObject) => Unready | undefined;

const number = z.number().catch(0);
const text = z.string().catch('');
const schema = z.object({
  metadata: z.object({ generation: number }),
  spec: z
    .object({
      replicas: z.number().catch(1),
      paused: z.boolean().catch(false),
      suspend: z.boolean().catch(false),
      updateStrategy: z.object({ type: text, rollingUpdate: z.object({ partition: number }).optional() }).optional(),
    })
    .prefault({} as never),
  status: z
    .object({
      ...{ observedGeneration: number, replicas: number, updatedReplicas: number, availableReplicas: number },
      ...{ desiredNumberScheduled: number, updatedNumberScheduled: number, numberAvailable: number, phase: text },
      conditions: z.array(z.object({ type: text, status: text, reason: text, message: text })).catch([]),
    })
    .prefault({} as never),
});
type Parsed = z.output<typeof schema>;

const conditionOf = ({ status }: Parsed, type: string): Parsed['status']['conditions'][number] | undefined =>
  status.conditions.find((condition) => condition.type === type);

const hasCondition =
  (type: string) =>
  (object: Parsed): Unready | undefined => {
    const condition = conditionOf(object, type);
    return condition?.status === 'True' ? undefined : { why: condition?.message || `it is not ${type}` };
  };

interface Pods {
  wanted: number;
  available: number;
  /** Pods that the controller has yet to replace or create. */
  outdated: number;
}

function rollout(object: Parsed, { wanted, available, outdated }: Pods): Unready | undefined {
  if (object.status.observedGeneration < object.metadata.generation) return { why: 'its controller has not seen the change yet' };
  const failure = conditionOf(object, 'ReplicaFailure');
  if (failure?.status === 'True') return { why: failure.message };
  if (available < wanted) return { why: `${available} of ${wanted} pods are available` };
  // With these settings, a person replaces the pods.
  const isManual = object.spec.paused || object.spec.updateStrategy?.type === 'OnDelete';
  return outdated > 0 && !isManual ? { why: 'the new pods have not replaced the old ones' } : undefined;
}

function replicated(object: Parsed): Unready | undefined {
  const { spec, status } = object;
  const held = spec.updateStrategy?.rollingUpdate?.partition ?? 0;
  const outdated = Math.max(spec.replicas, status.replicas) - held - status.updatedReplicas;
  return rollout(object, { wanted: spec.replicas, available: status.availableReplicas, outdated });
}

function daemonSet(object: Parsed): Unready | undefined {
  const { desiredNumberScheduled: wanted, numberAvailable: available, updatedNumberScheduled: updated } = object.status;
  return rollout(object, { wanted, available, outdated: wanted - updated });
}

function job(object: Parsed): Unready | undefined {
  const failure = conditionOf(object, 'Failed');
  if (failure?.status === 'True') return { why: `it failed: ${failure.message || failure.reason}`, failed: true };
  return object.spec.suspend || conditionOf(object, 'Complete')?.status === 'True' ? undefined : { why: 'it has not completed' };
}

function pod(object: Parsed): Unready | undefined {
  if (object.status.phase === 'Failed') return { why: 'it failed', failed: true };
  return object.status.phase === 'Succeeded' ? undefined : hasCondition('Ready')(object);
}

/** By `kindOf`. Claims, load balancers and custom resources are not here: they may rightly wait for something outside the add-on. */
const RULES: ReadonlyMap<string, (object: Parsed) => Unready | undefined> = new Map([
  ['deployment.apps', replicated],
  ['statefulset.apps', replicated],
  ['daemonset.apps', daemonSet],
  [JOB, job],
  ['pod.', pod],
  [CRD, hasCondition('Established')],
  ['apiservice.apiregistration.k8s.io', hasCondition('Available')],
]);

/** Objects of other kinds are ready as soon as they exist. */
export const hasReadiness = (object: ManifestObject): boolean => RULES.has(kindOf(object));

export const readinessOf: Readiness = (live) => {
  const rule = RULES.get(kindOf(live));
  if (rule === undefined) return undefined;
  const object = schema.safeParse(live).data;
  return object === undefined ? { why: 'its status is invalid' } : rule(object);
};
