import { once } from '../base/once.ts';
import { controlPlanes, isControlPlane } from '../components/topology.ts';
import { parseNetwork } from '../config/addresses.ts';
import type { Host } from '../config/cluster.ts';
import { domainComplaint } from '../config/syntax.ts';
import type { HostState } from '../engine/state.ts';
import { conditionOf, printable, type NodeObject } from '../kube/objects.ts';
import { NODES_RECORD, nodesOutputOf, recordIn } from './nodes-probe.ts';
import type { Observed } from './observed.ts';
import { isVersion } from './version.ts';

export { NODES_PROBE, NODES_RECORD } from './nodes-probe.ts';

/** The settings of a node that are stored only in the API. */
export interface NodeSettings {
  /** `KEY=VALUE` */
  labels: readonly string[];
  /** `KEY=VALUE:EFFECT` */
  taints: readonly string[];
}

/** A registered node. */
export interface Node extends NodeSettings {
  name: string;
  /** As the API has them. The node's kubelet may write any, so validate a value before showing or using it. */
  annotations: Readonly<Record<string, string>>;
  /** The status of its Ready condition; `Unknown` also if it has none. */
  ready: 'True' | 'False' | 'Unknown';
  /** The kubelet's explanation if it is not ready. */
  why: string;
  /** The kubelet's version, with the `v`. Undefined if it reports no valid one. */
  version: string | undefined;
  cordoned: boolean;
  /** An upgrade has cordoned it, and will uncordon it. */
  cordonedByUs: boolean;
  /** Other conditions that are true, such as DiskPressure, with their messages. */
  troubles: readonly string[];
  /** The subnet that the controller manager has assigned to it. */
  podCidr: string | undefined;
  /** The labels and taints that were set from the cluster file, in the form of `keysOf`. */
  ours: readonly string[];
}

/** By name. */
export type Nodes = ReadonlyMap<string, Node>;

/** What identifies labels and taints: `KEY` for a label, `KEY:EFFECT` for a taint. */
export const keysOf = ({ labels, taints }: NodeSettings): string[] => [
  ...labels.map((label) => label.split('=')[0]!),
  ...taints.map((taint) => taint.replace(/^([^=]*)=.*:/, '$1:')),
];

/** The record's entry for a host that was removed as dead, in place of its labels and taints. */
export const REMOVED = '!removed';

/** The annotation of a node that an upgrade has cordoned. */
export const CORDONED = 'slipway.dev/cordoned';

/** A kubelet may give its node as many labels and conditions as etcd can store. */
const MAX_LABELS = 1000;
const MAX_TROUBLES = 50;

/** RunOptions.outputTimes for a host of a cluster with `among` hosts. Only control planes print something about every node. */
export const outputTimesOf = (host: Host, among: number): number => (isControlPlane(host) ? Math.ceil(among / 100) : 1);

/** Whether a node has these labels and taints, and they are recorded as set from the cluster file. */
export function hasSettings(node: Node | undefined, settings: NodeSettings): boolean {
  return (
    node !== undefined &&
    settings.labels.every((label) => node.labels.includes(label)) &&
    settings.taints.every((taint) => node.taints.includes(taint)) &&
    node.ours.join(' ') === keysOf(settings).join(' ')
  );
}

/** `record` is the data of the ConfigMap NODES_RECORD. */
export function toNodes(objects: readonly NodeObject[], record: Readonly<Record<string, string>> = {}): Nodes {
  const managedKeys = new Map(Object.entries(record));
  return new Map(
    objects
      .filter(({ metadata }) => domainComplaint(metadata.name) === undefined)
      .map((object) => [object.metadata.name, toNode(object, managedKeys.get(object.metadata.name))]),
  );
}

function toNode(object: NodeObject, managedKeys: string | undefined): Node {
  const { metadata, spec, status } = object;
  const { annotations } = metadata;
  const ready = conditionOf(object, 'Ready');
  const version = status.nodeInfo?.kubeletVersion ?? '';
  return {
    name: metadata.name,
    annotations,
    ready: ready?.status === 'True' || ready?.status === 'False' ? ready.status : 'Unknown',
    why: ready?.status === 'True' ? '' : printable(ready?.message ?? ''),
    version: /^v\d+\.\d+\.\d+[\w.+-]{0,40}$/.test(version) && isVersion(version) ? version : undefined,
    cordoned: spec.unschedulable,
    cordonedByUs: CORDONED in annotations,
    troubles: status.conditions
      .filter(({ type, status: value }) => type !== 'Ready' && value === 'True')
      .slice(0, MAX_TROUBLES)
      .map(({ type, message }) => `${printable(type)}: ${printable(message)}`),
    podCidr: spec.podCIDR !== undefined && parseNetwork(spec.podCIDR) !== undefined ? spec.podCIDR : undefined,
    labels: Object.entries(metadata.labels)
      .slice(0, MAX_LABELS)
      .map(([key, value]) => `${key}=${value}`),
    taints: spec.taints.map(({ key, value, effect }) => `${key}=${value}:${effect}`),
    ours: managedKeys !== undefined && /^[\w./: -]*$/.test(managedKeys) ? managedKeys.split(' ') : [],
  };
}

const read = once((state: HostState) => {
  const output = nodesOutputOf(state);
  return output.nodes && toNodes(output.nodes, recordIn(output, NODES_RECORD));
});

/** The nodes, as this host's API server reports them. Undefined if it did not respond, or the host has none. */
export const nodesFrom = (state: HostState | undefined): Nodes | undefined => state && read(state);

/** The control planes whose API server responded when the hosts were read, in the order of the cluster file. */
export const respondingControlPlanes = ({ cluster, states }: Observed): Host[] =>
  controlPlanes(cluster).filter(({ name }) => nodesFrom(states[name]) !== undefined);

function firstResponse(observed: Observed): HostState | undefined {
  const [host] = respondingControlPlanes(observed);
  return host && observed.states[host.name];
}

/** The nodes, from the first control plane that responded. Undefined if none did. */
export const registeredNodes = (observed: Observed): Nodes | undefined => nodesFrom(firstResponse(observed));

/** Hosts that were removed as dead, and whose kubelets the cluster refuses until they join again. */
export function removedNodes(observed: Observed): ReadonlySet<string> {
  const state = firstResponse(observed);
  const record = state ? recordIn(nodesOutputOf(state), NODES_RECORD) : {};
  return new Set(Object.keys(record).filter((name) => record[name] === REMOVED));
}

/**
 * The hint for nodes that are not in the cluster file. Only --dead locks a kubelet out, and a restore undoes that unless the removal is
 * recorded outside etcd.
 */
export function unmanagedHint(names: readonly string[]): string {
  const [them, one] = names.length === 1 ? ['it', 'it'] : ['them', 'one'];
  return (
    `add ${them} to the file again; to take ${one} out of the cluster, slipway remove ${names[0]!} after that, ` +
    'with --dead where it is gone or was removed that way before a restore: until then its kubelet keeps its access'
  );
}
