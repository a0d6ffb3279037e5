import { scriptOf } from '../base/scripts.ts';
import { podNetworkOf, networkUnits } from '../components/provider.ts';
import { kubeProxy, PROXY_UNIT } from '../components/kube-proxy.ts';
import { kubelet } from '../components/kubelet.ts';
import { isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { sysctlPath } from '../engine/actions/sysctl.ts';
import type { Phase } from '../engine/phase.ts';
import { wasStarted } from '../engine/state.ts';
import { stepId, waiting, type Desired } from '../engine/step.ts';
import { startedWithApi } from './steps/api-clients.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { install, type Installation } from './steps/install.ts';
import { rolledOut } from './rollout/index.ts';
import { hasUnit, untilRunning } from './rollout/turn.ts';
import { kubeletUpStep, unitStep } from './steps/step-ids.ts';

export const network: Phase<Context> = {
  id: 'network',
  title: 'Pod network and Services',
  summary: 'Starts the pod network and kube-proxy on every node; running ones are updated in batches.',
  plan(context) {
    const newNodes = plannedHosts(context).filter((host) => isNewNode(context, host));
    const names = new Set(newNodes.map(({ name }) => name));
    const isFirstStart = ({ host, action }: Desired): boolean => names.has(host) && action.kind === 'unit';
    const steps = podNetworkOf(context).plan(context);
    // On a new node the network's files are written while the kubelet starts, and its daemons start once that is up.
    return [
      ...steps.filter((step) => !isFirstStart(step)),
      ...newNodes.map((host) => kubeletIsUp(context, host)),
      ...steps.filter(isFirstStart),
      ...nodeDaemonSteps(context, install(context, kubeProxy)).flatMap((step) =>
        isFirstProxy(context, step) ? [noteSysctls(step), step] : step,
      ),
    ];
  },
};

const KUBELET = 'kubelet.service';

export const isNewNode = (context: Context, host: Host): boolean =>
  isNode(host) && ![KUBELET, ...networkUnits(context)].some((unit) => hasUnit(context, host, unit));

/** The steps for daemons that need the API and their Node. On a new node they start after the kubelet, which is in another lane. */
export function nodeDaemonSteps(context: Context, installations: readonly Installation[]): Desired[] {
  const afterKubelet = installations.map(({ start, ...rest }) => ({
    ...rest,
    start: start && isNewNode(context, rest.host) ? waiting(start, { after: [unitStep(rest.host, kubelet)] }) : start,
  }));
  return startedWithApi(context, afterKubelet).flatMap(rolledOut(context));
}

const starts = ({ action }: Desired, unit: string): boolean => action.kind === 'unit' && action.name === unit;

/** A kubelet registers its node as soon as it is up, and the network's daemons look for the node when they start. */
const kubeletIsUp = (context: Context, host: Host): Desired => ({
  id: kubeletUpStep(host),
  host: host.name,
  summary: 'wait until the kubelet is up',
  action: untilRunning(context, KUBELET),
  after: [unitStep(host, kubelet)],
  onlyIfAny: [unitStep(host, kubelet)],
});

const isFirstProxy = ({ states }: Context, step: Desired): boolean =>
  starts(step, PROXY_UNIT) && !wasStarted(states[step.host]?.units[PROXY_UNIT]);

/**
 * Records the original kernel parameters for reset. They exist only once their modules are loaded, and by now the kubelet's own rules have
 * loaded the connection tracking module.
 */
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
