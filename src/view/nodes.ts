import { groupBy } from '../base/group.ts';
import { once } from '../base/once.ts';
import type { Shell } from '../base/quote.ts';
import { controlPlanes, isControlPlane, KUBECTL } from '../components/topology.ts';
import { parseNetwork } from '../config/addresses.ts';
import type { Host } from '../config/cluster.ts';
import { domainComplaint } from '../config/syntax.ts';
import type { HostState } from '../engine/state.ts';
import type { Observed } from './observed.ts';
import { isVersion } from './version.ts';

/** What a node has from the API alone. */
export interface NodeSettings {
  /** `KEY=VALUE` */
  labels: readonly string[];
  /** `KEY=VALUE:EFFECT` */
  taints: readonly string[];
}

/** A node, as the API has it. */
export interface Node extends NodeSettings {
  name: string;
  /** Status of its condition Ready; `Unknown` also when it has none. */
  ready: 'True' | 'False' | 'Unknown';
  /** Why it is not, as its kubelet says it. */
  why: string;
  /** Its kubelet's, with the `v`; undefined: it says nothing that is a version. */
  version: string | undefined;
  /** It gets no new pods. */
  cordoned: boolean;
  /** An upgrade has cordoned it, and would have it take pods again. */
  cordonedByUs: boolean;
  /** Conditions that should not be, with their messages. */
  troubles: readonly string[];
  /** The type of flannel's backend, as its flanneld says it. */
  backend: string | undefined;
  /** Others do not know where its pods are: no flanneld has written it since the node registered. */
  unleased: boolean;
  /** Its part of the pod network, as the controller manager has given it out. */
  podCidr: string | undefined;
  /** What of its labels and taints was set from the cluster file, as `keysOf` has it. */
  ours: readonly string[];
}

/** By name. */
export type Nodes = ReadonlyMap<string, Node>;

/** What tells labels and taints apart, and what kubectl wants to take them away: `KEY` of a label, `KEY:EFFECT` of a taint. */
export const keysOf = ({ labels, taints }: NodeSettings): string[] => [
  ...labels.map((label) => label.split('=')[0]!),
  ...taints.map((taint) => taint.replace(/^([^=]*)=.*:/, '$1:')),
];

/** The ConfigMap in kube-system that remembers which labels and taints of nodes are ours: a node's own kubelet may write neither it nor taints. */
export const NODES_RECORD = 'slipway-nodes';

/** What the record has for a host that was removed as dead, in place of its labels and taints. */
export const REMOVED = '!removed';

/** The annotation of a node that an upgrade has cordoned. */
export const CORDONED = 'slipway.dev/cordoned';

const print = (what: string): string => `${what}{{"\\n"}}`;

const NODE = `{{$n := .metadata.name}}${[
  `{{range $k, $v := .metadata.labels}}${print('label {{$n}} {{$k}}={{$v}}')}{{end}}`,
  `{{range .spec.taints}}${print('taint {{$n}} {{.key}}={{with .value}}{{.}}{{end}}:{{.effect}}')}{{end}}`,
  `{{range .status.conditions}}{{if eq .type "Ready"}}${print('ready {{$n}} {{urlquery .status}}{{if ne .status "True"}} {{urlquery .message}}{{end}}')}`,
  `{{else if eq .status "True"}}${print('trouble {{$n}} {{urlquery .type}} {{urlquery .message}}')}{{end}}{{end}}`,
  // The backend udp leaves its type empty (flannel 0.28, pkg/backend/udp).
  `{{range $k, $v := .metadata.annotations}}{{if eq $k "flannel.alpha.coreos.com/backend-type"}}${print('backend {{$n}} {{urlquery (or $v "udp")}}')}{{end}}{{end}}`,
  `{{with .metadata.annotations}}{{if not (index . "flannel.alpha.coreos.com/public-ip")}}${print('unleased {{$n}} yes')}{{end}}{{end}}`,
  `{{range $k, $v := .metadata.annotations}}{{if eq $k "${CORDONED}"}}${print('upgraded {{$n}} yes')}{{end}}{{end}}`,
  `{{with .spec.podCIDR}}${print('pods {{$n}} {{.}}')}{{end}}`,
  `{{if .spec.unschedulable}}${print('cordoned {{$n}} yes')}{{end}}`,
  print('version {{$n}} {{urlquery .status.nodeInfo.kubeletVersion}}'),
].join('')}`;

const RECORD = `{{range $n, $keys := .data}}${print('ours {{$n}} {{printf "%q" $keys}}')}{{end}}`;

const FORMAT = `{{with .data.format}}${print('format {{urlquery .}}')}{{end}}`;

const getEach = (what: Shell, template: Shell): Shell =>
  `${KUBECTL} get ${what} --request-timeout=5s -o go-template='{{range .items}}${template}{{end}}'`;

/** A kubelet may give its node as many labels and conditions as etcd takes, which is more than a control plane may print. */
const BOUNDED = `awk '$1 == "ours" { print; next } ++lines[$1, $2] <= ($1 == "label" || $1 == "taint" ? 1000 : 50) { print substr($0, 1, 2000) }'`;

/**
 * Shell text that prints a line for each thing that the API has of a node: what it is, the node's name, and the thing. What a node writes there as it
 * likes is encoded as in a URL: it is one word then, and no line about another node.
 */
export const PRINT_NODES = `s_nodes=$(${getEach('nodes', NODE)}) && printf '%s\\n' "$s_nodes" | ${BOUNDED}`;

/** One call cannot have a list and a name. A second kubectl takes longer to start than this one to list the ConfigMaps of kube-system. */
const GET_NODES_AND_RECORD = getEach(
  'nodes,configmaps -n kube-system',
  `{{if eq .kind "Node"}}${NODE}{{else if eq .metadata.name "${NODES_RECORD}"}}${RECORD}{{else if eq .metadata.name "slipway-cluster"}}${FORMAT}{{end}}`,
);

/**
 * On a control plane: the nodes, `format VERSION`, and `ours NODE "KEY..."`. kubectl asks for one list after the other, and prints what it has got also when it fails. The
 * record is left out then: alone it would say that there are no nodes.
 */
export const NODES_PROBE = {
  name: 'nodes',
  script: `[ -f /etc/kubernetes/super-admin.conf ] || exit 0
s_nodes=$(timeout 13 ${GET_NODES_AND_RECORD}) || s_nodes=$(printf '%s\\n' "$s_nodes" | grep -vE '^(ours|format) ')
printf '%s\\n' "$s_nodes" | ${BOUNDED}`,
};

/**
 * RunOptions.outputTimes of a host `among` so many. A control plane prints every label of every node, and Node Feature Discovery gives each about
 * a hundred. No worker has more to say for that.
 */
export const outputTimesOf = (host: Host, among: number): number => (isControlPlane(host) ? Math.ceil(among / 100) : 1);

/** What the probe prints of a node that has these from the cluster file. */
export function linesOf(name: string, settings: NodeSettings): string[] {
  return [
    ...settings.labels.map((label) => `label ${name} ${label}`),
    ...settings.taints.map((taint) => `taint ${name} ${taint}`),
    `ours ${name} "${keysOf(settings).join(' ')}"`,
  ];
}

/** Whether a node has these from the cluster file. */
export function hasSettings(node: Node | undefined, settings: NodeSettings): boolean {
  return (
    node !== undefined &&
    settings.labels.every((label) => node.labels.includes(label)) &&
    settings.taints.every((taint) => node.taints.includes(taint)) &&
    node.ours.join(' ') === keysOf(settings).join(' ')
  );
}

/** The inverse of what prints them; a line of another form counts as not there. Undefined: there is none of this form, because no API answered. */
export function parseNodes(text: string): Nodes | undefined {
  const lines = text.split('\n').flatMap((line) => {
    const [, kind, name, value] =
      /^(label|taint|ready|trouble|backend|unleased|pods|cordoned|upgraded|version|ours) (\S+) (\S.*)$/.exec(line) ?? [];
    return name === undefined ? [] : [{ kind: kind!, name, value: value! }];
  });
  if (lines.length === 0) return undefined;
  return new Map(
    [...groupBy(lines, ({ name }) => name)].flatMap(([name, own]) => {
      const of = groupBy(own, ({ kind }) => kind);
      // What was set on a node may be remembered longer than the node is there.
      if (domainComplaint(name) !== undefined || (of.size === 1 && of.has('ours'))) return [];
      return [[name, nodeOf(name, (kind) => of.get(kind)?.map(({ value }) => value) ?? [])] as const];
    }),
  );
}

function nodeOf(name: string, all: (kind: string) => readonly string[]): Node {
  const [ready, why = ''] = all('ready')[0]?.split(' ') ?? [];
  const [version = ''] = all('version').map(decoded);
  const [ours = ''] = all('ours');
  return {
    name,
    ready: ready === 'True' || ready === 'False' ? ready : 'Unknown',
    why: decoded(why),
    version: /^v\d+\.\d+\.\d+[\w.+-]{0,40}$/.test(version) && isVersion(version) ? version : undefined,
    cordoned: all('cordoned').length > 0,
    cordonedByUs: all('upgraded').length > 0,
    troubles: all('trouble').map((trouble) => trouble.split(' ').map(decoded).join(': ')),
    backend: all('backend').find((type) => /^[\w-]{1,20}$/.test(type)),
    unleased: all('unleased').length > 0,
    podCidr: all('pods').find((cidr) => parseNetwork(cidr) !== undefined),
    labels: all('label'),
    taints: all('taint'),
    ours: /^"([\w./: -]*)"$/.exec(ours)?.[1]?.split(' ') ?? [],
  };
}

/** Without what could pose as other text where it is shown. */
const decoded = (text: string): string =>
  new URLSearchParams(`text=${text}`)
    .get('text')!
    .replaceAll(/[\p{C}\s]+/gu, ' ')
    .trim();

const read = once(({ probes }: HostState) => parseNodes(probes[NODES_PROBE.name] ?? ''));

/** The nodes, as the API server of this host tells them; undefined: it did not answer, or there is none. */
export const nodesFrom = (state: HostState | undefined): Nodes | undefined => state && read(state);

/** The nodes that the API has, from the first control plane that answered; undefined: none did. */
export function registeredNodes({ cluster, states }: Observed): Nodes | undefined {
  return controlPlanes(cluster)
    .map(({ name }) => nodesFrom(states[name]))
    .find((nodes) => nodes !== undefined);
}

/** Hosts that were removed as dead, and whose kubelets the cluster refuses until they join again. */
export function removedNodes({ cluster, states }: Observed): ReadonlySet<string> {
  const texts = controlPlanes(cluster).map(({ name }) => states[name]?.probes[NODES_PROBE.name] ?? '');
  const lines = texts.find((text) => text !== '')?.split('\n') ?? [];
  return new Set(lines.flatMap((line) => /^ours (\S+) "!removed"$/.exec(line)?.[1] ?? []));
}

/** For hosts that the cluster has and the file does not. Only --dead refuses a kubelet, and a restore takes that back where nothing outside etcd records the removal. */
export function strayHint(names: readonly string[]): string {
  const [them, one] = names.length === 1 ? ['it', 'it'] : ['them', 'one'];
  return (
    `add ${them} to the file again; to take ${one} out of the cluster, slipway remove ${names[0]!} after that, ` +
    'with --dead where it is gone or was removed that way before a restore: until then its kubelet keeps its access'
  );
}
