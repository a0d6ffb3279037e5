import * as z from 'zod';
import { conditionOf, conditionsSchema, isReady, printable, type Pod } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import { describePod, waitForPods } from './smoke-test-pods.ts';
import { EXEMPT, graceOf, pausePodHint } from './smoke-test.ts';
import { failing, verdict, verdictOf, type SmokeTest, type VerifyFinding, type WorkloadCheck } from './verify.ts';

const deploymentSchema = z.object({ status: z.object({ conditions: conditionsSchema }) });

/** A component without permissions still reports that it is healthy. An API server restores the built-in roles when it starts. */
const hintFor = (component: string): string =>
  `${component} is responsible: see its check and journalctl -u ${component}; if the log says "forbidden", restart one kube-apiserver to restore its roles`;

/** The whole path of a workload: Deployment, ReplicaSet, Pod (controller manager), node (scheduler), container (kubelet). */
export const scheduling: WorkloadCheck = {
  id: 'scheduling',
  title: 'A Deployment can create and schedule a pod',
  smokeTest: true,
  async work(test, context) {
    const { pods } = await waitForPods(test, {
      app: 'scheduled',
      seconds: context.patience,
      grace: graceOf(context),
      until: (found) => [...found.values()].some(isReady),
    });
    const ready = [...pods.values()].find(isReady);
    if (ready) return verdict([], { message: `on ${ready.spec.nodeName ?? 'a node'}` });
    const [pod] = pods.values();
    return verdictOf(pod ? whyNotRunning(pod) : await whyNotCreated(test));
  },
};

async function whyNotCreated({ kube, namespace }: SmokeTest): Promise<VerifyFinding> {
  const deployment = await kube.get({ resource: resources.deployments, namespace, name: 'scheduled' }, deploymentSchema);
  const refusal = deployment && conditionOf(deployment, 'ReplicaFailure')?.message;
  // A controller manager that has lost its roles is refused too, with the same reason.
  if (refusal !== undefined && !refusal.includes('cannot create resource'))
    return failing([], 'the cluster admits no pod of a Deployment', { hint: EXEMPT, evidence: printable(refusal) });
  return failing([], 'the pods of a Deployment are not created', { hint: hintFor('kube-controller-manager') });
}

function whyNotRunning(pod: Pod): VerifyFinding {
  const { nodeName } = pod.spec;
  const state = describePod(pod);
  if (nodeName !== undefined) return failing(nodeName, `the pod of a Deployment does not start: ${state}`, { hint: pausePodHint(state) });
  const scheduled = conditionOf(pod, 'PodScheduled');
  return scheduled?.reason === 'Unschedulable'
    ? failing([], `no node accepts a pod: ${printable(scheduled.message)}`, { hint: 'check the nodes: kubectl describe nodes' })
    : failing([], 'the pod of a Deployment is not scheduled', { hint: hintFor('kube-scheduler') });
}
