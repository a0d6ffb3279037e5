import { sh } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { etcdStore, flanneld } from '../components/flanneld.ts';
import { kubeControllerManager } from '../components/kube-controller-manager.ts';
import { kubeProxy } from '../components/kube-proxy.ts';
import { kubelet } from '../components/kubelet.ts';
import { controlPlanes, isNode, KUBECTL, leasesInEtcd } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, waiting, type Desired } from '../engine/step.ts';
import { startedWithApi } from './steps/api-clients.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { install, type Installation } from './steps/install.ts';
import { observerOf } from './nodes.ts';
import { rolledOut } from './rollout/index.ts';
import { isLoaded, RESTARTS, untilRunning } from './rollout/turn.ts';
import { flannelStoreStep, kubeletUpStep, unitStep } from './steps/step-ids.ts';

export const network: Phase<Context> = {
  id: 'network',
  title: 'Pod network and Services',
  summary: 'Starts flanneld and kube-proxy on every node; batch by batch where they serve already.',
  plan(context) {
    const steps = startedWithApi(context, install(context, flanneld, kubeProxy).map(onceStoreIsMade(context))).flatMap(rolledOut(context));
    const added = plannedHosts(context).filter(
      (host) => isNode(host) && ![KUBELET, FLANNELD].some((unit) => isLoaded(context, host, unit)),
    );
    const isFirstStart = ({ host, action }: Desired): boolean => action.kind === 'unit' && added.some(({ name }) => name === host);
    return [
      ...steps.filter((step) => !isFirstStart(step)),
      ...added.map((host) => kubeletIsUp(context, host)),
      ...onceNodesGetSubnets(context, steps.filter(isFirstStart)),
    ].flatMap((step) => (isFirstProxy(context, step) ? [noteSysctls(step), step] : [step]));
  },
};

const KUBELET = 'kubelet.service';
const FLANNELD = 'flanneld.service';
const CONTROLLER_MANAGER = 'kube-controller-manager.service';

/** flanneld looks for its node when it starts, and then every three seconds; a kubelet that is up registers it at once. */
const kubeletIsUp = (context: Context, host: Host): Desired => ({
  id: kubeletUpStep(host),
  host: host.name,
  summary: 'wait until the kubelet is up',
  action: untilRunning(context, KUBELET),
  after: [unitStep(host, kubelet)],
  onlyIfAny: [unitStep(host, flanneld)],
});

/** A unit is enabled with its first start. That systemd has loaded it says less: a run may have been interrupted when it had written the file. */
const isFirstProxy = ({ states }: Context, { host, action }: Desired): boolean =>
  action.kind === 'unit' && action.name === `${kubeProxy.name}.service` && states[host]?.units[action.name]?.enabled !== true;

/** For reset. They come with modules, of which the kubelet's own rules have loaded that for connections by now. */
const noteSysctls = (start: Desired): Desired => ({
  id: stepId(start.host, kubeProxy.name, 'sysctls'),
  host: start.host,
  summary: 'note the kernel parameters that kube-proxy is going to set',
  action: { kind: 'script', script: scriptOf('phases/note-sysctls', { KEYS: kubeProxy.leaves!.sysctls! }) },
  ...(start.lane && { lane: start.lane }),
  after: [...(start.needs ?? []), ...(start.after ?? [])],
  onlyIfAny: [start.id],
});

/**
 * flanneld ends where its node has no subnet. The first controller manager of a cluster gives them out, seconds after the first kubelets are up; from then on
 * nodes have theirs before flanneld looks. Of the first starts of a node its own takes longest: it goes first, unless it has to wait.
 */
function onceNodesGetSubnets(context: Context, first: readonly Desired[]): Desired[] {
  const observer = observerOf(context);
  const hasOne = controlPlanes(context.cluster).some((host) => isLoaded(context, host, CONTROLLER_MANAGER));
  if (leasesInEtcd(context.cluster) || observer === undefined || hasOne) return [...first];
  const starts = first.filter(startsFlanneld);
  const given: Desired = {
    id: stepId(observer.name, kubeControllerManager.name, 'subnets'),
    host: observer.name,
    summary: 'wait until nodes get their subnets',
    action: {
      kind: 'wait',
      condition: KUBECTL + sh` wait node ${observer.name} ${'--for=jsonpath={.spec.podCIDR}'} --timeout=10s`,
      timeoutSeconds: context.cluster.rollout.timeoutSeconds,
      units: [KUBELET, CONTROLLER_MANAGER],
      restarts: RESTARTS,
    },
    after: [unitStep(observer, kubelet), unitStep(observer, kubeControllerManager)],
    onlyIfAny: starts.map(({ id }) => id),
  };
  return [...first.filter((step) => !startsFlanneld(step)), given, ...starts.map((step) => waiting(step, { after: [given.id] }))];
}

const startsFlanneld = ({ action }: Desired): boolean => action.kind === 'unit' && action.name === FLANNELD;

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
