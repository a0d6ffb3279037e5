import { scriptOf } from '../base/scripts.ts';
import type { Component } from '../components/component.ts';
import { nodeImages } from '../components/declare.ts';
import { etcdStore, flanneld } from '../components/flanneld.ts';
import { kubeControllerManager } from '../components/kube-controller-manager.ts';
import { kubeProxy, PROXY_UNIT } from '../components/kube-proxy.ts';
import { kubelet } from '../components/kubelet.ts';
import { controlPlanes, isNode, KUBECTL, leasesInEtcd } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { sysctlPath } from '../engine/actions/sysctl.ts';
import type { Phase } from '../engine/phase.ts';
import { runsProgram, wasStarted } from '../engine/state.ts';
import { stepId, waiting, type Desired } from '../engine/step.ts';
import { startedWithApi } from './steps/api-clients.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { install, installOn, stepsOf, type Installation } from './steps/install.ts';
import { observerOf } from './nodes.ts';
import { rolledOut } from './rollout/index.ts';
import { hasUnit, RESTARTS, untilRunning } from './rollout/turn.ts';
import { onceImported } from './runtime.ts';
import { apiStep, flannelStoreStep, kubeletUpStep, unitStep } from './steps/step-ids.ts';

export const network: Phase<Context> = {
  id: 'network',
  title: 'Pod network and Services',
  summary: 'Starts flanneld and kube-proxy on every node; running ones are updated in batches.',
  plan(context) {
    const installations = install(context, flanneld, kubeProxy)
      .map(onceStoreIsMade(context))
      .map(afterFirstKubelet(context))
      .map(readyWithImages(context));
    const steps = startedWithApi(context, installations).flatMap(rolledOut(context));
    const added = plannedHosts(context).filter((host) => isNewNode(context, host));
    const firstOf = (component: Component): Desired[] => {
      const ids = new Set(stepsOf(added.flatMap((host) => installOn(context, host, component))).map(({ id }) => id));
      return steps.filter(({ id }) => ids.has(id));
    };
    const firstStarts = firstOf(flanneld).filter((step) => starts(step, FLANNELD));
    // The bytes of kube-proxy come last, and it starts while flanneld pauses.
    const pauses = added.map((host) => flanneldHasBegun(context, host));
    const late = [...onceNodesGetSubnets(context, firstStarts), ...pauses, ...firstOf(kubeProxy)];
    const lateIds = new Set(late.map(({ id }) => id));
    return [...steps.filter(({ id }) => !lateIds.has(id)), ...added.map((host) => kubeletIsUp(context, host)), ...late].flatMap((step) =>
      isFirstProxy(context, step) ? [noteSysctls(step), step] : [step],
    );
  },
};

const KUBELET = 'kubelet.service';
const FLANNELD = 'flanneld.service';
const CONTROLLER_MANAGER = 'kube-controller-manager.service';

export const isNewNode = (context: Context, host: Host): boolean =>
  isNode(host) && ![KUBELET, FLANNELD].some((unit) => hasUnit(context, host, unit));

/** The kubelet is started in another lane, and the network daemons need the node that it registers. */
export function afterFirstKubelet(context: Context): (installation: Installation) => Installation {
  return (installation) => {
    const { host, start } = installation;
    if (start === undefined || !isNewNode(context, host)) return installation;
    return { ...installation, start: waiting(start, { after: [unitStep(host, kubelet)] }) };
  };
}

/** flanneld makes the node Ready, and so a place for any pod of ours that is pending. */
function readyWithImages(context: Context): (installation: Installation) => Installation {
  const awaiting = onceImported(context, nodeImages(context.cluster));
  return (installation) => (installation.component === flanneld ? awaiting(installation) : installation);
}

const starts = ({ action }: Desired, unit: string): boolean => action.kind === 'unit' && action.name === unit;

/**
 * A kubelet that is up registers its node at once, and kube-proxy looks for that when it starts. In a cluster that runs, flanneld starts beside the kubelet: it
 * looks after a pause of a second (flannel 0.28, NewSubnetManager in pkg/subnet/kube/kube.go), and then every three.
 */
const kubeletIsUp = (context: Context, host: Host): Desired => ({
  id: kubeletUpStep(host),
  host: host.name,
  summary: 'wait until the kubelet is up',
  action: untilRunning(context, KUBELET),
  after: [unitStep(host, kubelet)],
  onlyIfAny: [unitStep(host, flanneld)],
});

/**
 * The node is ready a second after flanneld has begun, in which that does nothing. What is started beside it any earlier takes the processors from what prepares its
 * start, and on a small host makes that three times as long. Whether it comes up is for the last wait to say.
 */
const flanneldHasBegun = (context: Context, host: Host): Desired => ({
  id: stepId(host.name, flanneld.name, 'begun'),
  host: host.name,
  summary: 'wait until flanneld has started',
  action: {
    kind: 'wait',
    condition: runsProgram() + scriptOf('phases/has-begun', { UNIT: FLANNELD }),
    timeoutSeconds: context.cluster.rollout.timeoutSeconds,
    units: [FLANNELD],
  },
  onlyIfAny: [unitStep(host, flanneld)],
});

const isFirstProxy = ({ states }: Context, step: Desired): boolean =>
  starts(step, PROXY_UNIT) && !wasStarted(states[step.host]?.units[PROXY_UNIT]);

/** For reset. They come with modules, of which the kubelet's own rules have loaded that for connections by now. */
const noteSysctls = (start: Desired): Desired => ({
  id: stepId(start.host, kubeProxy.name, 'sysctls'),
  host: start.host,
  summary: 'record the kernel parameters that kube-proxy is going to set',
  action: {
    kind: 'script',
    script: scriptOf('phases/note-sysctls', { KEYS: kubeProxy.leaves!.sysctls!.map((key) => `${key}=${sysctlPath(key)}`) }),
  },
  ...(start.lane && { lane: start.lane }),
  after: [...(start.needs ?? []), ...(start.after ?? [])],
  onlyIfAny: [start.id],
});

/**
 * flanneld ends where its node has no subnet. The first controller manager of a cluster gives them out, seconds after the first kubelets are up; from then on
 * nodes have theirs before flanneld looks. Its controllers begin together, and one of them publishes the authority in each namespace: that is waited for, and no
 * node, which may be the slowest or never come. Its lease comes earlier, on a busy host by more than flanneld pauses. Gives that wait and these starts behind
 * it; nothing where there is nothing to wait for.
 */
function onceNodesGetSubnets(context: Context, first: readonly Desired[]): Desired[] {
  const observer = observerOf(context);
  const hasOne = controlPlanes(context.cluster).some((host) => hasUnit(context, host, CONTROLLER_MANAGER));
  if (leasesInEtcd(context.cluster) || observer === undefined || hasOne) return [];
  const given: Desired = {
    id: stepId(observer.name, kubeControllerManager.name, 'subnets'),
    host: observer.name,
    summary: 'wait until nodes get their subnets',
    action: {
      kind: 'wait',
      condition: scriptOf('phases/is-made', { KUBECTL, OBJECTS: '/api/v1/namespaces/kube-system/configmaps', NAME: 'kube-root-ca.crt' }),
      timeoutSeconds: context.cluster.rollout.timeoutSeconds,
      units: [CONTROLLER_MANAGER],
      restarts: RESTARTS,
    },
    lane: 'controllers',
    after: [apiStep(observer), unitStep(observer, kubeControllerManager)],
    onlyIfAny: first.map(({ id }) => id),
  };
  return [given, ...first.map((step) => waiting(step, { after: [given.id] }))];
}

/** Nobody gets a key to etcd before etcd asks its clients who they are. */
function onceStoreIsMade(context: Context): (installation: Installation) => Installation {
  const observer = observerOf(context);
  if (!leasesInEtcd(context.cluster) || observer === undefined) return (installation) => installation;
  const made = { needs: [flannelStoreStep(observer)] };
  return ({ component, inputs, start, ...rest }) => {
    if (component !== flanneld) return { component, inputs, start, ...rest };
    const isKey = ({ action }: Desired): boolean => action.kind === 'file' && action.path === etcdStore.key;
    return {
      component,
      inputs: inputs.map((step) => (isKey(step) ? waiting(step, made) : step)),
      start: start && waiting(start, made),
      ...rest,
    };
  };
}
