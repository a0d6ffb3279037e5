import { API_SERVER_UNIT } from '../components/kube-apiserver.ts';
import { kubelet } from '../components/kubelet.ts';
import { podNetworkOf, networkUnits } from '../components/provider.ts';
import { controlPlanes, isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, waiting, type Desired } from '../engine/step.ts';
import { unfinishedRestore } from '../view/members.ts';
import { registeredNodes } from '../view/nodes.ts';
import { oncePerContext, plannedHosts, stateOf, type Context } from './context/context.ts';
import { isRestore } from './context/intent.ts';
import { settingSteps } from './node-settings.ts';
import { observerOf } from './observer.ts';
import { hasUnit } from './rollout/turn.ts';
import { apiStep, readmitStep, registerStep, reloadStep, unitStep } from './steps/step-ids.ts';
import { refreshStep } from './steps/refresh-clients.ts';
import { restartRestoredServices } from './tasks/services.ts';

/** Runs after each host has waited for its units, because a failed unit best explains why a node does not register. */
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
      .map((host) => waiting(registerAgain(context, host), { after: [apiStep(observer), readmitStep(observer), reloadStep(host)] }));
    const settings = settingSteps(context, { observer, hasLostItsNode: hasLostItsNode(context), hasRun: (host) => hasRun(context, host) });
    return [
      ...registers,
      ...settings,
      ...(registers.length > 0 && hasNewServersOnly(context) ? [restartServices(observer, registers)] : []),
      // The restore could not do this, because no API server was running.
      ...(isRestore(context) && hasNewServersOnly(context)
        ? [refreshStep(observer, { id: stepId(observer.name, 'addons', 'told'), after: [apiStep(observer)] })]
        : []),
    ];
  },
};

/** Whether the host's kubelet was ever started. If not, it has no Node to lose. */
const hasRun = (context: Context, host: Host): boolean => unitStep(host, kubelet) in stateOf(context, host).recorded;

/** Whether no control plane has an API server yet, or none had one when the restore that this run resumes began. */
const hasNewServersOnly = oncePerContext(
  (context): boolean =>
    (isRestore(context) && unfinishedRestore(context)?.fresh === true) ||
    !controlPlanes(context.cluster).some((host) => hasUnit(context, host, API_SERVER_UNIT)),
);

/** For nodes that outlived all API servers. Their pods can reach the new ones once kube-proxy has the new endpoints. */
const restartServices = (observer: Host, registers: readonly Desired[]): Desired => ({
  id: stepId(observer.name, 'addons', 'anew'),
  host: observer.name,
  summary: 'restart cluster services that were waiting for the API',
  action: restartRestoredServices.action({ republish: false }),
  needs: registers.map(({ id }) => id),
});

/** A kubelet registers its node only at startup. If all API servers are new, their data comes from a backup that may predate the node. */
function hasLostItsNode(context: Context): (host: Host) => boolean {
  const registered = registeredNodes(context);
  const isRestored = hasNewServersOnly(context);
  return (host) => {
    if (!isNode(host)) return false;
    const runs = (unit: string): boolean => stateOf(context, host).units[unit]?.active === 'active';
    if (isRestored && runs('kubelet.service') && networkUnits(context).every(runs)) return true;
    if (registered === undefined) return false;
    const node = registered.get(host.name);
    if (!node) return runs('kubelet.service') || hasRun(context, host);
    return podNetworkOf(context).needsRegistration?.(context, host) ?? false;
  };
}

function registerAgain(context: Context, host: Host): Desired {
  const { daemon, registerScript } = podNetworkOf(context);
  return {
    id: registerStep(host),
    host: host.name,
    summary: `register the node ${host.name} again`,
    drift: true,
    action: {
      kind: 'script',
      script: registerScript,
    },
    needs: [unitStep(host, kubelet), ...(daemon === undefined ? [] : [unitStep(host, { name: daemon })])],
  };
}
