import type { TestImage } from '../../components/container-runtime.ts';
import { isOff } from '../../config/flags.ts';
import type { Kube } from '../../kube/client.ts';
import { isKubeError } from '../../kube/errors.ts';
import { resources } from '../../kube/resources.ts';
import { isReady, printable } from '../../kube/objects.ts';
import { unlabelledNamespace } from './smoke-test-objects.ts';
import { describePod, waitForPods } from './smoke-test-pods.ts';
import { DENIED, EXEMPT, graceOf, POD_START, testImage, pausePodHint } from './smoke-test.ts';
import {
  failing,
  notTried,
  verdict,
  warning,
  type SmokeTest,
  type VerifyContext,
  type VerifyFinding,
  type WorkloadCheck,
} from './verify.ts';

// The API's status reasons do not say which part of admission refused a pod; only its messages do.
/** The API server accepts no privileged container at all (kubernetes, pkg/apis/core/validation). */
const NEVER = /disallowed by cluster policy/;
const REFUSED = /violates PodSecurity/;

/**
 * CSI drivers, network plugins and node agents need privileges, and other pods must not get them. Each half is tested in its own namespace.
 */
export const privileged: WorkloadCheck = {
  id: 'privileged',
  title: 'Privileged pods start only in namespaces that allow them',
  smokeTest: true,
  applies: ({ cluster }) => !isOff(argsOf(cluster)['allow-privileged']),
  async work(test, context) {
    const node = test.pods[0]?.node;
    if (node === undefined) return notTried('no pod runs');
    const image = testImage(context, 'image-pause');
    const isEnforced = enforces(context.cluster);
    const findings = await Promise.all([
      startWhereAllowed(test, node, context),
      isEnforced
        ? refusalOf(test.kube, { namespace: unlabelledNamespace(test.namespace), node, image, dryRun: true }).then(notRefused)
        : [],
    ]);
    return verdict(findings.flat(), { message: `started on ${node}${isEnforced ? ', refused by a namespace without labels' : ''}` });
  },
};

async function startWhereAllowed(test: SmokeTest, node: string, context: VerifyContext): Promise<VerifyFinding[]> {
  const refusal = await refusalOf(test.kube, { namespace: test.namespace, node, image: testImage(context, 'image-pause'), dryRun: false });
  if (refusal !== undefined) return [notCreated(refusal)];
  const { pods } = await waitForPods(test, {
    app: 'privileged',
    seconds: Math.max(context.patience, POD_START),
    grace: graceOf(context),
    until: (found) => isReady(found.get('privileged')),
  });
  const pod = pods.get('privileged');
  if (isReady(pod)) return [];
  const state = pod ? describePod(pod) : 'no status is available';
  return [failing(node, `a privileged pod does not start: ${state}`, { hint: pausePodHint(state) })];
}

/** Creates the pod. Returns the error if the API server does not accept it. */
async function refusalOf(
  kube: Kube,
  { namespace, node, image, dryRun }: { namespace: string; node: string; image: TestImage; dryRun: boolean },
): Promise<string | undefined> {
  try {
    await kube.create({ resource: resources.pods, namespace }, privilegedPod(node, image), { dryRun });
    return undefined;
  } catch (error) {
    if (!isKubeError(error)) throw error;
    return printable(error.evidence ?? '');
  }
}

const privilegedPod = (nodeName: string, image: TestImage): object => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'privileged', labels: { app: 'privileged' } },
  spec: {
    nodeName,
    serviceAccountName: 'verify',
    terminationGracePeriodSeconds: 1,
    restartPolicy: 'Never',
    enableServiceLinks: false,
    tolerations: [{ operator: 'Exists' }],
    containers: [{ name: 'pause', image: image.reference, imagePullPolicy: image.pullPolicy, securityContext: { privileged: true } }],
  },
});

function notCreated(text: string): VerifyFinding {
  // A policy is the administrator's choice, not a fault.
  if (DENIED.test(text))
    return warning([], 'a policy of the cluster admits no privileged pod, so none was tested', { hint: EXEMPT, evidence: text });
  if (NEVER.test(text))
    return failing([], 'the API server rejects privileged pods in all namespaces', {
      hint: 'kube-apiserver needs --allow-privileged=true: slipway apply restores it',
      evidence: text,
    });
  return failing([], 'a privileged pod cannot be created in a namespace that allows it', {
    hint: REFUSED.test(text)
      ? 'PodSecurity ignores the label pod-security.kubernetes.io/enforce: check --admission-control-config-file of kube-apiserver'
      : 'check the API server’s response and the admission webhooks for pods',
    evidence: text,
  });
}

function notRefused(text: string | undefined): VerifyFinding[] {
  if (text === undefined)
    return [
      failing([], 'a namespace without labels accepts a privileged pod: Pod Security is not enforced', {
        hint: 'kube-apiserver needs --admission-control-config-file with the defaults of PodSecurity: slipway apply restores both',
      }),
    ];
  // An API server that accepts no privileged pod does not get as far as Pod Security.
  if (REFUSED.test(text) || NEVER.test(text)) return [];
  return [
    failing([], 'a namespace without labels refuses a privileged pod for a reason other than Pod Security', {
      hint: 'check the API server’s response and the admission webhooks for pods',
      evidence: text,
    }),
  ];
}

const argsOf = ({ components }: VerifyContext['cluster']): Readonly<Record<string, string>> => components['kube-apiserver']?.args ?? {};

/** False if the cluster file configures Pod Security itself. */
function enforces(cluster: VerifyContext['cluster']): boolean {
  const { 'admission-control-config-file': file, 'disable-admission-plugins': without = '' } = argsOf(cluster);
  return file === undefined && !without.split(',').includes('PodSecurity');
}
