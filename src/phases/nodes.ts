import { groupBy } from '../base/group.ts';
import { sh, type Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { list, several } from '../base/words.ts';
import { flanneld } from '../components/flanneld.ts';
import { API_SERVER_UNIT } from '../components/kube-apiserver.ts';
import { kubelet } from '../components/kubelet.ts';
import { BRIDGE, controlPlanes, isControlPlane, isNode, KUBECTL, leasesInEtcd, nodeTaints } from '../components/topology.ts';
import { contains, isIPv4 } from '../config/addresses.ts';
import { CONTROL_PLANE_TAINT, taintText } from '../config/taints.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { digestOfWish } from '../engine/plan.ts';
import { stepId, waiting, type Desired, type ScriptAction } from '../engine/step.ts';
import { etcdHasData, unfinishedRestore } from '../view/members.ts';
import { hasSettings, keysOf, linesOf, NODES_PROBE, nodesFrom, NODES_RECORD, registeredNodes, type NodeSettings } from '../view/nodes.ts';
import { oncePerContext, plannedHosts, stateOf, type Context } from './context/context.ts';
import { inBursts } from './steps/in-bursts.ts';
import { RESTART_OWN, untilDone } from './steps/manifests.ts';
import { hasUnit } from './rollout/turn.ts';
import { apiStep, readmitStep, readyStep, registerStep, reloadStep, unitStep } from './steps/step-ids.ts';
import { tellingStep } from './steps/tell-anew.ts';

/** Last: a node that does not register is explained by the units of its own host, which are waited for before. */
export const nodes: Phase<Context> = {
  id: 'nodes',
  title: 'Nodes',
  summary: 'Labels and taints the nodes.',
  plan(context) {
    const observer = observerOf(context);
    const planned = plannedHosts(context);
    if (!observer) return [];
    const registers = planned
      .filter(hasLostItsNode(context))
      .map((host) => waiting(registerAgain(host), { after: [apiStep(observer), readmitStep(observer), reloadStep(host)] }));
    const settings = groupAlike(planned.filter(isNode), leftOn(context)).flatMap((group) => settingSteps(context, observer, group));
    return [
      ...registers,
      ...settings,
      ...(registers.length > 0 && hasNewServersOnly(context) ? [servicesAnew(context, observer, registers)] : []),
      // The restore itself had no API server to ask.
      ...(context.restoring && hasNewServersOnly(context)
        ? [tellingStep(context.cluster, observer, { id: stepId(observer.name, 'addons', 'told'), after: [apiStep(observer)] })]
        : []),
    ];
  },
};

/** Hosts with the same labels and taints, wanted and left: one step serves all of them. */
interface Alike {
  hosts: readonly Host[];
  left: readonly string[];
}

/**
 * What the observer has recorded is of a whole group, and says nothing once a host has joined or left it, or another control plane is the observer. So nodes
 * that have lost what they had get a step of their own, which is drift whatever is pending for the others.
 */
function settingSteps(context: Context, observer: Host, { hosts: all, left }: Alike): Desired[] {
  // However they are set, and whatever had to be taken off for it: that stood in the last place, and hosts have records of it.
  const wishFor = (hosts: readonly Host[]): string => digestOfWish([hosts.map(({ name }) => name), settingsOf(hosts[0]!), []]);
  const stepFor = (hosts: readonly Host[], slug: string): Desired => ({
    id: stepId(observer.name, 'nodes', slug),
    host: observer.name,
    summary: `set labels and taints of ${several(hosts.map(({ name }) => name))}${left.length > 0 ? `, and remove ${list(left)}` : ''}`,
    action: applySettings(context, { hosts, left }),
    wanted: wishFor(hosts),
    // A node whose units do not come up is left out, and the others have theirs.
    needs: hosts.map(readyStep),
    after: [apiStep(observer), ...hosts.map(registerStep)],
  });
  const { name } = all[0]!;
  const lost = all.filter(hasLostItsSettings(context));
  if (lost.length === 0) return [stepFor(all, name)];
  const rest = all.filter((host) => !lost.includes(host));
  return [
    { ...stepFor(lost, `${name}/again`), drift: true },
    ...(rest.length === 0 ? [] : [{ ...stepFor(rest, name), wanted: wishFor(all) }]),
  ];
}

/** The cluster remembers the keys that were set, and not their values: another value may be a wish of the cluster file. */
function hasLostItsSettings(context: Context): (host: Host) => boolean {
  const registered = registeredNodes(context);
  const registersAgain = hasLostItsNode(context);
  return (host) => {
    if (registered === undefined) return false;
    const node = registered.get(host.name);
    if (node === undefined) return hasRun(context, host);
    const [has, wanted] = [keysOf(node), keysOf(settingsOf(host))];
    return wanted.some((key) => !has.includes(key)) && (registersAgain(host) || node.ours.join(' ') === wanted.join(' '));
  };
}

/** Of the kubelet. One that never ran has lost nothing. */
const hasRun = (context: Context, host: Host): boolean => unitStep(host, kubelet) in stateOf(context, host).recorded;

/** Or had, when the restore began that this run goes on with. */
const hasNewServersOnly = oncePerContext(
  (context): boolean =>
    (context.restoring === true && unfinishedRestore(context)?.fresh === true) ||
    !controlPlanes(context.cluster).some((host) => hasUnit(context, host, API_SERVER_UNIT)),
);

/**
 * Shell text that starts cluster services anew on restored data. Nodes of the backup that have left the cluster file count as ready, and would get their pods, until
 * the controller manager has missed them for 50 s (--node-monitor-grace-period). A webhook that refuses the restart may be waiting for what the run has yet to do,
 * and the services come round by themselves.
 */
export function restartAfterRestore({ cluster }: Context): Shell {
  const others: Shell = sh`grep -vxF ${cluster.hosts.flatMap(({ name }) => ['-e', `node/${name}`])}`;
  return `${KUBECTL} get nodes -o name | ${others} | xargs -r timeout 90 ${KUBECTL} wait --for=condition=Ready=Unknown --timeout=90s || :
(
${RESTART_OWN}
) || :`;
}

/** Where nodes have outlived all API servers; their pods find the new ones when kube-proxy knows them. */
const servicesAnew = (context: Context, observer: Host, registers: readonly Desired[]): Desired => ({
  id: stepId(observer.name, 'addons', 'anew'),
  host: observer.name,
  summary: 'restart cluster services that were waiting for the API',
  action: { kind: 'script', script: restartAfterRestore(context) },
  needs: registers.map(({ id }) => id),
});

/**
 * A kubelet registers its node when it starts, and never again; flanneld tells of its lease when it starts, whoever deletes the node afterwards. A node that is
 * back may have another part of the pod network. API servers that are all new have data from a backup, which may be older than the node.
 */
function hasLostItsNode(context: Context): (host: Host) => boolean {
  const registered = registeredNodes(context);
  const isRestored = hasNewServersOnly(context);
  return (host) => {
    if (!isNode(host)) return false;
    const runs = (unit: string): boolean => stateOf(context, host).units[unit]?.active === 'active';
    if (isRestored && runs('kubelet.service') && runs('flanneld.service')) return true;
    if (registered === undefined) return false;
    const node = registered.get(host.name);
    if (!node) return runs('kubelet.service') || hasRun(context, host);
    if (leasesInEtcd(context.cluster)) return false;
    const bridge = bridgeOf(context, host);
    const hasMoved = bridge !== undefined && node.podCidr !== undefined && !contains(node.podCidr, bridge);
    return hasMoved || (node.unleased && runs('flanneld.service'));
  };
}

/** The address that the host has among its pods. No pod starts in another network while the bridge has it (CNI plugins, ensureAddr of bridge). */
const bridgeOf = ({ facts }: Context, { name }: Host): string | undefined =>
  facts[name]?.interfaces.find((link) => link.name === BRIDGE)?.addresses.find(({ address }) => isIPv4(address))?.address;

/** Starts a node's kubelet, flanneld and kube-proxy anew. */
export const REGISTER = scriptOf('phases/pod-cgroups') + scriptOf('phases/register-node');

function registerAgain(host: Host): Desired {
  return {
    id: registerStep(host),
    host: host.name,
    summary: `register the node ${host.name} again`,
    drift: true,
    action: {
      kind: 'script',
      script: REGISTER,
    },
    needs: [unitStep(host, kubelet), unitStep(host, flanneld)],
  };
}

/**
 * The control plane through which a run asks and tells the API and etcd: both are the same on all. It is one that works already, or the first. Undefined: the plan may touch
 * none.
 */
export function observerOf(context: Context): Host | undefined {
  const all = controlPlanes(context.cluster);
  if (context.observer !== undefined) return all.find(({ name }) => name === context.observer);
  const planned = plannedHosts(context).filter(isControlPlane);
  const works = ({ name }: Host): boolean => nodesFrom(context.states[name]) !== undefined;
  return planned.find(works) ?? planned.find((host) => host === all[0]);
}

/** Nodes of the plan whose labels or taints are not what they should be, and stay so because the host that would set them is outside of the limit. */
export function leftUnlabelled(context: Context): string[] {
  if (observerOf(context)) return [];
  const nodes = registeredNodes(context);
  return plannedHosts(context).flatMap((host) =>
    isNode(host) && !hasSettings(nodes?.get(host.name), settingsOf(host)) ? [host.name] : [],
  );
}

/** The labels that say what a node is for; the kubelet may not set them itself (NodeRestriction). */
const ROLE_LABELS = { 'control-plane': 'node-role.kubernetes.io/control-plane', worker: 'node-role.kubernetes.io/worker' };

/** What the cluster file wants a node to have. */
function settingsOf(host: Host): NodeSettings {
  const labels = {
    ...(isControlPlane(host) ? { [ROLE_LABELS['control-plane']]: '' } : {}),
    ...(host.roles.includes('worker') ? { [ROLE_LABELS.worker]: '' } : {}),
    ...host.labels,
  };
  return {
    labels: Object.entries(labels).map(([key, value]) => `${key}=${value}`),
    taints: nodeTaints(host).map(taintText),
  };
}

/** What is of the roles was ours before any was recorded. */
const ALWAYS_OURS = [...Object.values(ROLE_LABELS), `${CONTROL_PLANE_TAINT.key}:${CONTROL_PLANE_TAINT.effect}`];

/** What nodes have from an earlier cluster file, as `keysOf` has it. */
function leftOn(context: Context): (host: Host) => string[] {
  const nodes = registeredNodes(context);
  return (host) => {
    const node = nodes?.get(host.name);
    if (node === undefined) return [];
    const [has, wanted] = [keysOf(node), keysOf(settingsOf(host))];
    return (node.ours.length > 0 ? node.ours : ALWAYS_OURS).filter((key) => has.includes(key) && !wanted.includes(key)).sort();
  };
}

function groupAlike(hosts: readonly Host[], leftOf: (host: Host) => string[]): Alike[] {
  const groups = groupBy(hosts, (host) => JSON.stringify([settingsOf(host), leftOf(host)]));
  return [...groups.values()].map((alike) => ({ hosts: alike, left: leftOf(alike[0]!) }));
}

/** Labels and taints go through the API, where a kubelet may not set them itself (NodeRestriction). */
function applySettings(context: Context, { hosts, left }: Alike): ScriptAction {
  const settings = settingsOf(hosts[0]!);
  const { taints } = settings;
  const labels = [...settings.labels, ...left.filter((key) => !key.includes(':')).map((key) => `${key}-`)];
  const gone = left.filter((key) => key.includes(':')).map((key) => `${key}-`);
  // What a record has that could not be read may be left on the node: the next plan must still find it.
  const isUnread = registeredNodes(context) === undefined && etcdHasData(context);
  return {
    kind: 'script',
    each: hosts.map(({ name }) => name),
    script: [
      scriptOf('phases/node-settings', { KUBECTL, RECORD: NODES_RECORD }),
      // A kubelet registers its node a moment after the API server is there.
      ...(labels.length > 0 ? [untilDone(inBursts(sh`s_kubectl label --overwrite nodes $s_some ${labels}`), 180)] : []),
      ...(taints.length > 0 ? [untilDone(inBursts(sh`s_kubectl taint --overwrite nodes $s_some ${taints}`), 180)] : []),
      ...gone.map((taint) => untilDone(sh`s_untaint ${taint} "$@"`, 60)),
      untilDone((isUnread ? 's_record_new' : 's_record') + sh` ${keysOf(settings).join(' ')} "$@"`, 60),
    ].join('\n'),
    done: { probe: NODES_PROBE.name, lines: hosts.flatMap(({ name }) => linesOf(name, settings)), stamp: 'ours' },
  };
}
