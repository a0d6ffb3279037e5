import * as z from 'zod';
import { isIPv4 } from '../../config/addresses.ts';
import { conditionOf, isReady, podSchema, printable, type Pod } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import type { SmokeTest, SmokeTestPod } from './verify.ts';

type Scope = Pick<SmokeTest, 'kube' | 'namespace'>;

interface Waiting {
  /** The value of the pods' label `app`. */
  app: string;
  seconds: number;
  /** Extra seconds if the late pods are only slow: their kubelets are creating them and report no warning. */
  grace: number;
  until(pods: ReadonlyMap<string, Pod>): boolean;
}

/** Both maps are keyed by pod name. */
interface PodReport {
  pods: ReadonlyMap<string, Pod>;
  /** The last warning event. Read only if the wait failed. */
  warnings: ReadonlyMap<string, string>;
}

const eventSchema = z.object({ involvedObject: z.object({ name: z.string().default('') }), message: z.string().default('') });

/** Waits for pods of the smoke test until the condition holds or the wait times out. */
export async function waitForPods(scope: Scope, { app, seconds, grace, until }: Waiting): Promise<PodReport> {
  const { kube, namespace } = scope;
  const watched = await kube.watch(resources.pods, podSchema, { namespace, labelSelector: `app=${app}`, seconds, until });
  const pods = new Map(watched.map((pod) => [pod.metadata.name, pod]));
  if (until(pods)) return { pods, warnings: new Map() };
  const events = await kube.list(resources.events, eventSchema, { namespace, fieldSelector: 'type=Warning' });
  const warnings = new Map(events.map(({ involvedObject, message }) => [involvedObject.name, printable(message)]));
  const late = watched.filter((pod) => !isReady(pod));
  const isOnlySlow = late.length > 0 && late.every((pod) => reasonsOf(pod) === 'ContainerCreating' && !warnings.has(pod.metadata.name));
  return grace > 0 && isOnlySlow ? waitForPods(scope, { app, seconds: grace, grace: 0, until }) : { pods, warnings };
}

/**
 * Returns each node's pod with its address, or with the reason why it does not run. Pods that already have a problem are not waited for.
 */
export async function waitForEchoPods(
  scope: Scope,
  { pods, patience, grace }: { pods: Readonly<Record<string, SmokeTestPod>>; patience: number; grace: number },
): Promise<Record<string, SmokeTestPod>> {
  const awaited = Object.values(pods).filter(({ problem }) => problem === undefined);
  if (awaited.length === 0) return { ...pods };
  const isSettled = (pod: Pod | undefined): boolean => isReady(pod) || pod?.status.phase === 'Failed';
  const report = await waitForPods(scope, {
    app: 'echo',
    seconds: patience,
    grace,
    until: (found) => awaited.every(({ name }) => isSettled(found.get(name))),
  });
  return Object.fromEntries(
    Object.entries(pods).map(([node, pod]) => [node, pod.problem === undefined ? outcomeOf(pod.name, report) : pod]),
  );
}

function outcomeOf(name: string, { pods, warnings }: PodReport): SmokeTestPod {
  const pod = pods.get(name);
  if (pod === undefined) return { name, problem: 'it was not created' };
  const { podIP = '', phase } = pod.status;
  if (isReady(pod)) return isIPv4(podIP) ? { name, address: podIP } : { name, problem: 'it has no IPv4 address' };
  const reasons = reasonsOf(pod);
  // Only events say why a pod has no network. They add nothing where the status has a message.
  const warning = reasons.includes(' ') ? undefined : warnings.get(name);
  return { name, problem: [printable(phase), reasons, warning].filter(Boolean).join(': ') };
}

/** The phase of a pod, and why it does not run. */
export const describePod = (pod: Pod): string => `${printable(pod.status.phase)} ${reasonsOf(pod)}`.trim();

/** What the scheduler and the kubelet report about a pod that does not run, on one line. */
function reasonsOf(pod: Pod): string {
  const scheduled = conditionOf(pod, 'PodScheduled');
  const containers = pod.status.containerStatuses.flatMap(({ state }) => state.waiting ?? state.terminated ?? []);
  const reasons = [pod.status, ...containers].flatMap(({ reason, message }) => [reason, message]);
  return printable([scheduled?.status === 'False' ? scheduled.message : '', ...reasons].join(' '));
}
