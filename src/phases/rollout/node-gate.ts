import { imageReference } from '../../artifacts/catalog.ts';
import { HTTP_GET } from '../../base/http-get.ts';
import { scriptOf } from '../../base/scripts.ts';
import { quote, sh } from '../../base/quote.ts';
import { declarations } from '../../components/declare.ts';
import { kubeProxy, PROXY_METRICS_PORT } from '../../components/kube-proxy.ts';
import { kubelet, KUBELET_IDENTITY, KUBELET_KUBECONFIG } from '../../components/kubelet.ts';
import { podNetworkOf, runtimeOf } from '../../components/provider.ts';
import { BIN, isControlPlane } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { deliveredAt, KEPT } from '../../engine/state.ts';
import type { Desired } from '../../engine/step.ts';
import type { Context } from '../context/context.ts';
import { artifactOf, artifactVersion } from '../deliver-artifacts.ts';
import { untilDone } from '../steps/manifests.ts';
import { isInRollout, nodeChange, restartedInRollout } from './batches.ts';
import { RESTARTS, running, type GateCheck } from './turn.ts';

/** A node's health gate queries the API with kubectl. Workers receive it with their first rolling update. */
const KUBECTL = 'kubectl';

/** The additional artifacts that a node needs for a rolling update. */
export const rolloutArtifacts = (context: Context, host: Host): string[] =>
  isInRollout(context, host) && !isControlPlane(host) ? [KUBECTL] : [];

/** Seconds to wait for an API that has just been restarted. */
const API_WAIT_SECONDS = 30;

/**
 * The health gate that ends a node's update and decides whether it is kept or rolled back. All units must run and respond, and the API must
 * report the node and its pods as ready as before. The node queries the API itself with the kubelet's credentials, so the gate does not
 * depend on the operator's connection.
 */
export function nodeGate(context: Context, host: Host): Pick<Desired, 'summary' | 'action' | 'lane' | 'change'> | undefined {
  if (!isInRollout(context, host)) return undefined;
  const declared = declarations(context, host).map(({ declaration }) => declaration);
  const units = declared.flatMap(({ unit }) => (unit ? [unit.name] : []));
  const answers = declared.flatMap(({ health }) =>
    health?.scheme === 'http'
      ? [
          sh`s_said=$(s_get 127.0.0.1 ${health.port} ${health.path})` +
            ` || :\ncase $s_said in 'HTTP 200'*) ;; *) echo "port ${health.port}: $s_said"; exit 1 ;; esac`,
        ]
      : [],
  );
  const ask = apiFunctions(context, host);
  const asBefore = `${scriptOf('phases/started')}\n${scriptOf('phases/node-as-before', { BEFORE })}`;
  const gateChecks = [podCheck, rulesCheck, resolverCheck].flatMap((gateCheck) => gateCheck(context, host) ?? []);
  return {
    summary: 'wait until its units are up, and the API finds the node and its pods as ready as before',
    action: {
      kind: 'wait',
      before: [ask, NOTE, ...gateChecks.flatMap(({ before }) => before ?? [])].join('\n'),
      condition: [
        podNetworkOf(context).gateNote?.(context) ?? '',
        HTTP_GET,
        ...units.map(running),
        ...answers,
        ask,
        asBefore,
        ...gateChecks.map(({ condition }) => condition),
      ].join('\n'),
      timeoutSeconds: context.cluster.rollout.timeoutSeconds,
      units,
      restarts: RESTARTS,
    },
    lane: 'rollout',
    change: nodeChange(host),
  };
}

/** Lists what was ready before the change, as lines of `s_seen`, plus one line for each smoke test that passed. */
const BEFORE = `${KEPT}/ready`;

/** Checks that a custom resolv.conf of the kubelet exists. */
function resolverCheck({ cluster }: Context): GateCheck | undefined {
  const file = cluster.components[kubelet.name]?.args['resolv-conf'] ?? '';
  return file === '' ? undefined : { condition: scriptOf('phases/finds-resolver', { FILE: file }) };
}

/** If the update restarts kube-proxy, checks that it writes its rules. */
function rulesCheck(context: Context, host: Host): GateCheck | undefined {
  if (!restartedInRollout(context, host).includes(kubeProxy)) return undefined;
  const trying = scriptOf('phases/writes-rules', { PORT: PROXY_METRICS_PORT, BEFORE });
  return { before: `${HTTP_GET}\n${trying}\ns_note_rules`, condition: `${trying}\ns_rules_as_before` };
}

/** If the update restarts the runtime or the pod network, checks that a pod can be started. */
function podCheck(context: Context, host: Host): GateCheck | undefined {
  const daemons = [runtimeOf(context).daemon, podNetworkOf(context).daemon];
  if (!restartedInRollout(context, host).some(({ name }) => daemons.includes(name))) return undefined;
  const facts = context.facts[host.name]!;
  const runtime = runtimeOf(context).on(context.cluster, facts);
  const trying = scriptOf('phases/starts-pod', {
    CRICTL: `${BIN}/crictl`,
    SOCKET: runtime.socket,
    PAUSE: imageReference('image-pause', artifactVersion(context, host, 'image-pause')),
    BEFORE,
    CGROUP: (facts.cgroupDriver ?? runtime.cgroupDriver) === 'systemd' ? '/kubepods.slice' : '/kubepods',
  });
  return { before: `${trying}\ns_note_runtime`, condition: `${trying}\ns_runtime_as_before` };
}

/** A template that prints `well` (ready) or `ill` (not ready), followed by the subject. */
const readiness = (what: string): string => `{{if eq .status "True"}}well{{else}}ill{{end}} ${what}{{"\\n"}}`;
/** The kubelet reports its node's status at startup, on changes, and otherwise every five minutes. */
const NODE = `{{range .status.conditions}}{{if eq .type "Ready"}}${readiness('node')}told {{.lastHeartbeatTime}}{{"\\n"}}said {{.reason}}: {{printf "%.300q" .message}}{{"\\n"}}{{end}}{{end}}`;
/** Lists the pods that are neither terminating nor finished, and those with a pending resize. */
const PODS = `{{range .items}}{{$o := .metadata}}{{if not $o.deletionTimestamp}}{{if and (ne .status.phase "Succeeded") (ne .status.phase "Failed")}}{{range .status.conditions}}{{if eq .type "Ready"}}${readiness('pod {{$o.namespace}}/{{$o.name}} {{$o.uid}}')}{{else if eq .type "PodResizePending"}}well resizing {{$o.uid}}{{"\\n"}}{{end}}{{end}}{{end}}{{end}}{{end}}`;

/**
 * Defines the shell function `s_seen`, which prints the API's view of the node. A renewed kubelet certificate is stored in a separate file.
 */
function apiFunctions(context: Context, host: Host): string {
  return `s_kubectl=${quote(`${deliveredAt(artifactOf(context, host, KUBECTL))}/kubectl`)}
s_api() {
  [ ! -e ${KUBELET_IDENTITY} ] || set -- --client-certificate=${KUBELET_IDENTITY} --client-key=${KUBELET_IDENTITY} "$@"
  $s_kubectl --kubeconfig=${KUBELET_KUBECONFIG} --cache-dir=/run/slipway/kubectl --request-timeout=10s "$@" </dev/null
}
s_seen() {
  s_api get node ${quote(host.name)} -o go-template='${NODE}' && s_api get pods -A --field-selector=${quote(`spec.nodeName=${host.name}`)} -o go-template='${PODS}'
}`;
}

/**
 * Records what is ready before the change; only that is awaited afterwards. A node that cannot query the API is not ready either, since its
 * kubelet connects the same way. Repair delivers nothing new, so it skips this if kubectl is missing.
 */
const NOTE = `[ -x $s_kubectl ] || exit 0
s_note() { s_now=$(s_seen) && printf '%s\\n' "$s_now" | sed -n '/^well /p' >${BEFORE}; }
${untilDone('s_note', API_WAIT_SECONDS)}`;
