import { sh } from '../../../base/quote.ts';
import { scriptOf } from '../../../base/scripts.ts';
import { PROXY_UNIT } from '../../../components/kube-proxy.ts';
import { hasUnit } from '../../../phases/rollout/turn.ts';
import { KUBE_ROUTER_UNIT, KUBE_ROUTER_UNIT_FILE, kubeRouter } from './kube-router.ts';
import { BIN, PKI } from '../../../components/topology.ts';
import type { Host } from '../../../config/cluster.ts';
import type { Phase } from '../../../engine/phase.ts';
import { stepId, type Desired } from '../../../engine/step.ts';
import { plannedHosts, stateOf, type Context } from '../../../phases/context/context.ts';
import { nodeDaemonSteps } from '../../../phases/network.ts';
import { recordedOf } from '../../../phases/steps/drift.ts';
import { install } from '../../../phases/steps/install.ts';

export const networkPolicy: Phase<Context> = {
  id: 'network-policy',
  title: 'NetworkPolicy',
  summary: 'Starts kube-router on every node, or removes it; running ones are updated in batches.',
  plan(context) {
    if (context.cluster.network.networkPolicy) return nodeDaemonSteps(context, install(context, kubeRouter));
    return plannedHosts(context)
      .filter((host) => hasKubeRouter(context, host))
      .map((host) => removal(context, host));
  },
};

export const startsEnforcingPolicy = (context: Context): boolean =>
  context.cluster.network.networkPolicy &&
  plannedHosts(context).some((host) => hasUnit(context, host, PROXY_UNIT) && !hasKubeRouter(context, host));

const hasKubeRouter = (context: Context, host: Host): boolean => KUBE_ROUTER_UNIT_FILE in stateOf(context, host).files;

/**
 * Not with `kube-router --cleanup-config`, which also deletes kube-proxy's IPVS services. The unit file goes last, so that an interrupted
 * removal is repeated.
 */
function removal(context: Context, host: Host): Desired {
  const { chains = [], ipsets = [] } = kubeRouter.leaves!;
  const files = [`${PKI}/kube-router.crt`, `${PKI}/kube-router.key`, `${BIN}/kube-router`, ...kubeRouter.ownedPaths];
  return {
    id: stepId(host.name, kubeRouter.name, 'withdraw'),
    host: host.name,
    summary: 'remove kube-router; NetworkPolicy is no longer enforced',
    action: {
      kind: 'script',
      script: [
        sh`systemctl --quiet disable --now ${KUBE_ROUTER_UNIT}`,
        scriptOf('phases/remove-rules', { CHAINS: chains.join('|'), IPSETS: ipsets.join('|') }),
        sh`rm -rf ${files}`,
        'systemctl daemon-reload',
      ].join('\n'),
    },
    undoes: recordedOf(context, host, kubeRouter),
  };
}
