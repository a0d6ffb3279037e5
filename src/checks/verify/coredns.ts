import * as z from 'zod';
import { isControlPlane, KUBECTL } from '../../components/topology.ts';
import { readAnswer } from '../../kube/answer.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { placementSchema, placesFor } from '../../view/placement.ts';
import { asked } from './health.ts';
import { settled } from './settled.ts';
import {
  CONTAINER_STATE,
  failing,
  MESSAGE,
  notTried,
  verdict,
  warning,
  type VerifyCheck,
  type VerifyContext,
  type VerifyFinding,
} from './verify.ts';

const { nodeSelector, affinity, tolerations } = placementSchema.shape;
const podSchema = z.object({
  nodeSelector: nodeSelector.default({}),
  affinity: z
    .object({ nodeAffinity: z.object({ requiredDuringSchedulingIgnoredDuringExecution: affinity.optional() }).optional() })
    .optional(),
  tolerations: tolerations.default([]),
});

const deploymentSchema = z.object({
  spec: z.object({ replicas: z.number().default(1), template: z.object({ spec: podSchema }).prefault({ spec: {} }) }),
  status: z.object({ replicas: z.number().default(0), updatedReplicas: z.number().default(0), availableReplicas: z.number().default(0) }),
});

/** What is waited for. The condition Available allows for one pod that is missing, which of one is all. */
const ALL_PODS = 'rollout status';
const ANY_POD = "wait '--for=jsonpath={.status.availableReplicas}'";

const LOOK = `${KUBECTL} get --raw /apis/apps/v1/namespaces/kube-system/deployments/coredns --request-timeout=10s
echo; echo '@pods'
${KUBECTL} -n kube-system get pods -l k8s-app=kube-dns --request-timeout=10s -o go-template='{{range .items}}{{.metadata.name}} on {{with .spec.nodeName}}{{.}}{{else}}no node{{end}}: {{urlquery .status.phase}}{{range .status.conditions}}{{if and (eq .type "PodScheduled") (eq .status "False")}}${MESSAGE}{{end}}{{end}}{{range .status.containerStatuses}}{{if not .ready}} not ready{{end}}${CONTAINER_STATE}{{end}}{{"\\n"}}{{end}}'`;
const CRASHES = / not ready (CrashLoopBackOff|Error)/;
/** The API leaves out what is 0. */
const NONE_AVAILABLE = `case $s_seen in *'"availableReplicas"'*) false ;; *'"unavailableReplicas"'*) ;; *) false ;; esac`;

/** A pod on a node that is dead is replaced after five minutes, and nobody waits that long. */
const lacksNodes = (context: VerifyContext): boolean =>
  context.leftOut.some((name) => registeredNodes(context)?.get(name)?.ready === 'Unknown');

export const coredns: VerifyCheck = {
  id: 'coredns',
  title: 'CoreDNS is available',
  applies: ({ cluster }) => cluster.addons.coredns !== false,
  probe(host, context) {
    if (!isControlPlane(host)) return undefined;
    const wait = `${KUBECTL} -n kube-system ${lacksNodes(context) ? ANY_POD : ALL_PODS} deployment/coredns`;
    return settled({ wait, look: LOOK, differs: NONE_AVAILABLE }, context.patience);
  },
  run(context) {
    const hosts = asked(context);
    const host = hosts.find((one) => context.seen(one)!.startsWith('{')) ?? hosts.find((one) => /NotFound/.test(context.seen(one)!));
    if (host === undefined) return notTried('no API server reports its status');
    const answer = context.seen(host)!;
    if (!answer.startsWith('{'))
      return verdict([failing([], 'the Deployment coredns is missing in kube-system', { hint: 'slipway apply restores it' })], {
        message: '',
      });
    const { spec, status } = readAnswer(host.name, answer.split('\n')[0]!, deploymentSchema);
    const evidence = answer.slice(answer.indexOf('@pods\n') + 6).trim();
    const data = { wanted: spec.replicas, available: status.availableReplicas };
    const findings = findingsOf({ spec, status }, evidence);
    return verdict(findings.length > 0 ? findings : crowded(context, spec.template.spec, evidence), {
      message: `${data.available} of ${data.wanted} pods`,
      data,
    });
  },
};

/** `evidence` has a line for each pod. */
function findingsOf({ spec: { replicas: wanted }, status }: z.infer<typeof deploymentSchema>, evidence: string): VerifyFinding[] {
  const { replicas, updatedReplicas, availableReplicas: available } = status;
  const what = `${available} of ${wanted} pods of the Deployment coredns are available`;
  const more = { evidence, hint: 'kubectl -n kube-system logs -l k8s-app=kube-dns shows details' };
  if (wanted === 0)
    return [failing([], 'the Deployment coredns is scaled to 0', { hint: 'kubectl -n kube-system scale deployment coredns --replicas=2' })];
  if (available === 0) return [failing([], what, more)];
  if (updatedReplicas < replicas)
    return CRASHES.test(evidence)
      ? [
          failing(
            [],
            'the new pods of the Deployment coredns exit immediately, possibly because of a Corefile error; the old pods still respond',
            more,
          ),
        ]
      : [warning([], 'the new pods of the Deployment coredns have not yet replaced the old ones', more)];
  return available < wanted ? [warning([], what, { evidence })] : [];
}

/** Pods that came together on the last node that was left stay there when others come. */
function crowded(context: VerifyContext, pod: z.infer<typeof podSchema>, evidence: string): VerifyFinding[] {
  // After a run, what is known of nodes is from before it: one that was removed would count.
  if (!context.statesAreCurrent) return [];
  const [first, ...others] = [...evidence.matchAll(/^\S+ on (\S+): Running$/gm)].map(([, node]) => node!);
  if (others.length === 0 || others.some((node) => node !== first)) return [];
  const placement = { ...pod, affinity: pod.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? {} };
  if (!placesFor(placement, registeredNodes(context)).some((name) => name !== first)) return [];
  return [
    warning([], `all pods of the Deployment coredns run on ${first!}, though another node could have one`, {
      evidence,
      hint: 'kubectl -n kube-system rollout restart deployment coredns spreads them',
    }),
  ];
}
