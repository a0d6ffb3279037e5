import { groupBy } from '../base/group.ts';
import { andMore, list, several } from '../base/words.ts';
import { isControlPlane, isNode, nodeTaints } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { CONTROL_PLANE_TAINT, taintText } from '../config/taints.ts';
import { shortDigestOf } from '../engine/plan.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { etcdHasData } from '../view/members.ts';
import { hasSettings, keysOf, registeredNodes, type NodeSettings, type Nodes } from '../view/nodes.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { observerOf } from './observer.ts';
import { apiStep, readyStep, registerStep } from './steps/step-ids.ts';
import { setNodeSettings, type NodeSettingsChange } from './tasks/node-settings.ts';

/** A kubelet may not set these itself (NodeRestriction). */
const ROLE_LABELS = { 'control-plane': 'node-role.kubernetes.io/control-plane', worker: 'node-role.kubernetes.io/worker' };

/** Slipway managed these before it kept a record. */
const ROLE_KEYS = [...Object.values(ROLE_LABELS), `${CONTROL_PLANE_TAINT.key}:${CONTROL_PLANE_TAINT.effect}`];

const labelsOf = (host: Host): Record<string, string> => ({
  ...(isControlPlane(host) ? { [ROLE_LABELS['control-plane']]: '' } : {}),
  ...(host.roles.includes('worker') ? { [ROLE_LABELS.worker]: '' } : {}),
  ...host.labels,
});

const settingsOf = (host: Host): NodeSettings => ({
  labels: Object.entries(labelsOf(host)).map(([key, value]) => `${key}=${value}`),
  taints: nodeTaints(host).map(taintText),
});

/** The keys of the labels and taints that a node still has from an earlier cluster file. */
function obsoleteKeys(nodes: Nodes | undefined, host: Host): string[] {
  const node = nodes?.get(host.name);
  if (node === undefined) return [];
  const [present, wanted] = [keysOf(node), keysOf(settingsOf(host))];
  return (node.ours.length > 0 ? node.ours : ROLE_KEYS).filter((key) => present.includes(key) && !wanted.includes(key)).sort();
}

export interface SettingsOptions {
  observer: Host;
  /** Whether the host's node has to register again. */
  hasLostItsNode(host: Host): boolean;
  /** Whether an earlier run has started its kubelet. */
  hasRun(host: Host): boolean;
}

/**
 * One step for each group of nodes that need the same change. The observer records the step for the whole group, which says nothing once
 * the group or the observer has changed. So nodes that have lost their settings get a separate step, which is drift whatever is pending for
 * the others.
 */
export function settingSteps(context: Context, { observer, hasLostItsNode, hasRun }: SettingsOptions): Desired[] {
  const nodes = registeredNodes(context);
  const keepRecorded = nodes === undefined && etcdHasData(context);

  // The record has keys without values, so a different value may be a change in the cluster file and is not counted.
  const hasLostItsSettings = (host: Host): boolean => {
    if (nodes === undefined) return false;
    const node = nodes.get(host.name);
    if (node === undefined) return hasRun(host);
    const [present, wanted] = [keysOf(node), keysOf(settingsOf(host))];
    return wanted.some((key) => !present.includes(key)) && (hasLostItsNode(host) || node.ours.join(' ') === wanted.join(' '));
  };

  const stepFor = (hosts: readonly Host[], slug: string): Desired => {
    const names = hosts.map(({ name }) => name);
    const settings = settingsOf(hosts[0]!);
    const obsolete = obsoleteKeys(nodes, hosts[0]!);
    const done = names.every((name) => hasSettings(nodes?.get(name), settings));
    return {
      id: stepId(observer.name, 'nodes', slug),
      host: observer.name,
      summary: `set labels and taints of ${several(names)}${obsolete.length > 0 ? `, and remove ${list(obsolete)}` : ''}`,
      action: setNodeSettings.action({ ...changeOf(hosts[0]!, obsolete), keepRecorded }, { each: names, done }),
      ...(done || nodes === undefined ? {} : missingOn(nodes, names, settings)),
      wanted: wantedFor(hosts),
      // A node whose units do not start is skipped, and the others get their settings.
      needs: hosts.map(readyStep),
      after: [apiStep(observer), ...hosts.map(registerStep)],
    };
  };

  const groups = groupBy(plannedHosts(context).filter(isNode), (host) => JSON.stringify([settingsOf(host), obsoleteKeys(nodes, host)]));
  return [...groups.values()].flatMap((all) => {
    const { name } = all[0]!;
    const byLoss = groupBy(all, hasLostItsSettings);
    const [lost, rest] = [byLoss.get(true), byLoss.get(false)];
    return [
      ...(lost ? [{ ...stepFor(lost, `${name}/again`), drift: true }] : []),
      ...(rest ? [{ ...stepFor(rest, name), wanted: wantedFor(all) }] : []),
    ];
  });
}

/** Existing hosts have this digest in their records, so its form is fixed, including the empty list. */
const wantedFor = (hosts: readonly Host[]): string => shortDigestOf([hosts.map(({ name }) => name), settingsOf(hosts[0]!), []]);

function changeOf(host: Host, obsolete: readonly string[]): Omit<NodeSettingsChange, 'keepRecorded'> {
  const isTaint = (key: string): boolean => key.includes(':');
  return {
    labels: { ...labelsOf(host), ...Object.fromEntries(obsolete.filter((key) => !isTaint(key)).map((key) => [key, null])) },
    taints: { set: nodeTaints(host), remove: obsolete.filter(isTaint) },
    managed: keysOf(settingsOf(host)).join(' '),
  };
}

/** How many missing labels and taints a plan names: one new label is missing on each of hundreds of nodes. */
const NAMED = 5;

/** The step's reason, unless the nodes have nothing yet or lack only their record. */
function missingOn(nodes: Nodes, names: readonly string[], { labels, taints }: NodeSettings): Pick<Desired, 'found'> {
  const missing = names.flatMap((name) => {
    const node = nodes.get(name);
    return [
      ...labels.filter((label) => !node?.labels.includes(label)).map((label) => `label ${name} ${label}`),
      ...taints.filter((taint) => !node?.taints.includes(taint)).map((taint) => `taint ${name} ${taint}`),
    ];
  });
  const hasNothing =
    missing.length === names.length * (labels.length + taints.length) && !names.some((name) => nodes.get(name)?.ours.length);
  return missing.length === 0 || hasNothing ? {} : { found: `missing: ${andMore(missing, NAMED)}` };
}

/** Planned nodes whose labels or taints stay wrong, because the limit has no control plane that could set them. */
export function nodesLeftUnlabeled(context: Context): string[] {
  if (observerOf(context)) return [];
  const nodes = registeredNodes(context);
  return plannedHosts(context)
    .filter((host) => isNode(host) && !hasSettings(nodes?.get(host.name), settingsOf(host)))
    .map(({ name }) => name);
}
