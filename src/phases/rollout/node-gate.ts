import { imageReference } from '../../artifacts/catalogue.ts';
import { HTTP_GET } from '../../base/http-get.ts';
import { scriptOf } from '../../base/scripts.ts';
import { quote, sh } from '../../base/quote.ts';
import { cgroupDriver, containerd, containerdPlace } from '../../components/containerd.ts';
import { declarations } from '../../components/declare.ts';
import { flanneld, NETWORK } from '../../components/flanneld.ts';
import { kubeProxy, PROXY_METRICS_PORT } from '../../components/kube-proxy.ts';
import { kubelet, KUBELET_IDENTITY, KUBELET_KUBECONFIG } from '../../components/kubelet.ts';
import { BIN, isControlPlane, leasesInEtcd } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { deliveredAt, KEPT } from '../../engine/state.ts';
import type { Desired } from '../../engine/step.ts';
import type { Context } from '../context/context.ts';
import { artefactOf, artefactVersion } from '../deliver-artifacts.ts';
import { untilDone } from '../steps/manifests.ts';
import { hasTurn, nodeChange, restartedInTurn } from './batches.ts';
import { RESTARTS, running, type Trial } from './turn.ts';

/** A node asks the API with it how it is. Workers get it when they have their first turn. */
const KUBECTL = 'kubectl';

/** What a node needs for its turn, beside what it runs. */
export const neededForTurn = (context: Context, host: Host): string[] => (hasTurn(context, host) && !isControlPlane(host) ? [KUBECTL] : []);

/** Seconds in which an API that was only just restarted answers. */
const PATIENCE = 30;

/**
 * In the turn of a node: the last step of its change, by which it stands or is put back. All its units run and answer, and the API finds the node and its
 * pods as ready as they were. The node asks by itself, as its kubelet: whether anybody is connected does not matter.
 */
export function nodeGate(context: Context, host: Host): Pick<Desired, 'summary' | 'action' | 'lane' | 'change'> | undefined {
  if (!hasTurn(context, host)) return undefined;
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
  const ask = asking(context, host);
  const asBefore = `${scriptOf('phases/started')}\n${scriptOf('phases/node-as-before', { BEFORE })}`;
  const trials = [podTrial, rulesTrial, resolverTrial].flatMap((trial) => trial(context, host) ?? []);
  return {
    summary: 'wait until its units are up, and the API finds the node and its pods as ready as before',
    action: {
      kind: 'wait',
      before: [ask, NOTE, ...trials.flatMap(({ before }) => before ?? [])].join('\n'),
      condition: [
        ...(leasesInEtcd(context.cluster) ? [STAYS_IN_ETCD] : []),
        HTTP_GET,
        ...units.map(running),
        ...answers,
        ask,
        asBefore,
        ...trials.map(({ condition }) => condition),
      ].join('\n'),
      timeoutSeconds: context.cluster.rollout.timeoutSeconds,
      units,
      restarts: RESTARTS,
    },
    lane: 'rollout',
    change: nodeChange(host),
  };
}

/** Is read where the gate fails, in a turn that has replaced the settings of the pod network: flanneld takes them from etcd, whatever its file says. */
const STAYS_IN_ETCD = sh`[ ! -e ${`${KEPT}/files${NETWORK}`} ] || echo ${'the new settings of the pod network stay in etcd, and flanneld keeps using them: to roll back, apply the previous ones, then systemctl restart flanneld here'}`;

/** What was ready before the change, as lines of `s_seen`, and a line of each trial that succeeded. */
const BEFORE = `${KEPT}/ready`;

/** Where the kubelet has a resolv.conf of the user's: it is there. */
function resolverTrial({ cluster }: Context): Trial | undefined {
  const file = cluster.components[kubelet.name]?.args['resolv-conf'] ?? '';
  return file === '' ? undefined : { condition: scriptOf('phases/finds-resolver', { FILE: file }) };
}

/** Where the turn restarts kube-proxy: it writes its rules. */
function rulesTrial(context: Context, host: Host): Trial | undefined {
  if (!restartedInTurn(context, host).includes(kubeProxy)) return undefined;
  const trying = scriptOf('phases/writes-rules', { PORT: PROXY_METRICS_PORT, BEFORE });
  return { before: `${HTTP_GET}\n${trying}\ns_note_rules`, condition: `${trying}\ns_rules_as_before` };
}

/** Where the turn changes what pods are started with: it starts one. */
function podTrial(context: Context, host: Host): Trial | undefined {
  if (!restartedInTurn(context, host).some((component) => [containerd, flanneld].includes(component))) return undefined;
  const facts = context.facts[host.name]!;
  const trying = scriptOf('phases/starts-pod', {
    CRICTL: `${BIN}/crictl`,
    SOCKET: containerdPlace(facts).socket,
    PAUSE: imageReference('image-pause', artefactVersion(context, host, 'image-pause')),
    BEFORE,
    CGROUP: cgroupDriver(facts) === 'systemd' ? '/kubepods.slice' : '/kubepods',
  });
  return { before: `${trying}\ns_note_runtime`, condition: `${trying}\ns_runtime_as_before` };
}

/** `well` or `ill`, and what. */
const readiness = (what: string): string => `{{if eq .status "True"}}well{{else}}ill{{end}} ${what}{{"\\n"}}`;
/** The kubelet tells of its node when it starts, and later when something changes, or every five minutes. */
const NODE = `{{range .status.conditions}}{{if eq .type "Ready"}}${readiness('node')}told {{.lastHeartbeatTime}}{{"\\n"}}said {{.reason}}: {{printf "%.300q" .message}}{{"\\n"}}{{end}}{{end}}`;
/** Pods that are neither ending nor have ended, and which of them wait for room to grow. */
const PODS = `{{range .items}}{{$o := .metadata}}{{if not $o.deletionTimestamp}}{{if and (ne .status.phase "Succeeded") (ne .status.phase "Failed")}}{{range .status.conditions}}{{if eq .type "Ready"}}${readiness('pod {{$o.namespace}}/{{$o.name}} {{$o.uid}}')}{{else if eq .type "PodResizePending"}}well resizing {{$o.uid}}{{"\\n"}}{{end}}{{end}}{{end}}{{end}}{{end}}`;

/** A shell function `s_seen`: what the API says of the node. A kubelet that has renewed its certificate has the current one in a place of its own. */
function asking(context: Context, host: Host): string {
  return `s_kubectl=${quote(`${deliveredAt(artefactOf(context, host, KUBECTL))}/kubectl`)}
s_api() {
  [ ! -e ${KUBELET_IDENTITY} ] || set -- --client-certificate=${KUBELET_IDENTITY} --client-key=${KUBELET_IDENTITY} "$@"
  $s_kubectl --kubeconfig=${KUBELET_KUBECONFIG} --cache-dir=/run/slipway/kubectl --request-timeout=10s "$@" </dev/null
}
s_seen() {
  s_api get node ${quote(host.name)} -o go-template='${NODE}' && s_api get pods -A --field-selector=${quote(`spec.nodeName=${host.name}`)} -o go-template='${PODS}'
}`;
}

/**
 * A node that cannot ask is not ready either: its kubelet asks in the same way. What was not ready is not waited for. Repair brings nothing new, and goes
 * on without.
 */
const NOTE = `[ -x $s_kubectl ] || exit 0
s_note() { s_now=$(s_seen) && printf '%s\\n' "$s_now" | sed -n '/^well /p' >${BEFORE}; }
${untilDone('s_note', PATIENCE)}`;
