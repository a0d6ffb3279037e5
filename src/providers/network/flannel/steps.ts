import { sh, type Shell } from '../../../base/quote.ts';
import { scriptOf } from '../../../base/scripts.ts';
import { nodeImages } from '../../../components/declare.ts';
import { kubeControllerManager } from '../../../components/kube-controller-manager.ts';
import { controlPlanes, KUBECTL } from '../../../components/topology.ts';
import { contains, isIPv4 } from '../../../config/addresses.ts';
import type { Host } from '../../../config/cluster.ts';
import { KEPT } from '../../../engine/state.ts';
import { stepId, waiting, type Desired } from '../../../engine/step.ts';
import { plannedHosts, stateOf, type Context } from '../../../phases/context/context.ts';
import { countsAsRead } from '../../../phases/control-plane.ts';
import { isNewNode, nodeDaemonSteps } from '../../../phases/network.ts';
import { observerOf } from '../../../phases/observer.ts';
import { ready } from '../../../phases/ready.ts';
import { rolledOut } from '../../../phases/rollout/index.ts';
import { hasUnit, RESTARTS } from '../../../phases/rollout/turn.ts';
import { afterImageImports } from '../../../phases/runtime.ts';
import { install, type Installation } from '../../../phases/steps/install.ts';
import { apiStep, unitStep } from '../../../phases/steps/step-ids.ts';
import { registeredNodes } from '../../../view/nodes.ts';
import { isUnleased } from './backends.ts';
import { BRIDGE } from './cni-config.ts';
import { storeStep } from './etcd-store.ts';
import { etcdStore, flanneld, FLANNELD_UNIT, leasesInEtcd, NETWORK } from './flanneld.ts';

const CONTROLLER_MANAGER = 'kube-controller-manager.service';

export function installFlanneld(context: Context): Desired[] {
  // flanneld makes the node Ready, after which pending pods need their images there.
  const installations = install(context, flanneld)
    .map(afterStoreSetup(context))
    .map(afterImageImports(context, nodeImages(context.cluster)));
  return afterSubnetAllocation(context, nodeDaemonSteps(context, installations));
}

/** No node gets a key to etcd before etcd authenticates its clients. */
function afterStoreSetup(context: Context): (installation: Installation) => Installation {
  const observer = observerOf(context);
  if (!leasesInEtcd(context.cluster) || observer === undefined) return (installation) => installation;
  const setup = { needs: [storeStep(observer)] };
  const isKey = ({ action }: Desired): boolean => action.kind === 'file' && action.path === etcdStore.key;
  return ({ inputs, start, ...rest }) => ({
    ...rest,
    inputs: inputs.map((step) => (isKey(step) ? waiting(step, setup) : step)),
    start: start && waiting(start, setup),
  });
}

/**
 * flanneld exits if its node has no subnet, so in a new cluster it starts once the first controller manager allocates them. The controllers
 * start together, and one of them publishes the CA certificate in each namespace. That is the signal, rather than any one node, which may
 * never register.
 */
function afterSubnetAllocation(context: Context, steps: Desired[]): Desired[] {
  const observer = observerOf(context);
  const hasControllers = controlPlanes(context.cluster).some((host) => hasUnit(context, host, CONTROLLER_MANAGER));
  if (leasesInEtcd(context.cluster) || observer === undefined || hasControllers) return steps;
  const firstStarts = new Set(plannedHosts(context).flatMap((host) => (isNewNode(context, host) ? unitStep(host, flanneld) : [])));
  const allocated: Desired = {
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
    onlyIfAny: [...firstStarts],
  };
  return [allocated, ...steps.map((step) => (firstStarts.has(step.id) ? waiting(step, { after: [allocated.id] }) : step))];
}

/** flanneld's unit lists the etcd members, so a change of members is a rolling update of the nodes. */
export function updateEtcdMembers(context: Context): Desired[] {
  if (!leasesInEtcd(context.cluster)) return [];
  const units = install(context, flanneld).map(({ inputs, ...rest }) => ({ ...rest, inputs: inputs.filter(countsAsRead) }));
  const gates = ready.plan(context).filter(({ action }) => action.kind === 'wait');
  return [...units.flatMap(rolledOut(context)), ...gates];
}

/** A rollback restores the file, but flanneld takes its settings from etcd. */
export const gateNote = ({ cluster }: Context): Shell | undefined =>
  leasesInEtcd(cluster)
    ? sh`[ ! -e ${`${KEPT}/files${NETWORK}`} ] || echo ${'the new settings of the pod network stay in etcd, and flanneld keeps using them: to roll back, apply the previous ones, then systemctl restart flanneld here'}`
    : undefined;

/**
 * flanneld publishes its lease only when it starts, and a Node that was re-created may have another subnet. No pod starts in that while the
 * bridge has an address of the old one (CNI plugins, ensureAddr of bridge).
 */
export function needsRegistration(context: Context, host: Host): boolean {
  const node = registeredNodes(context)?.get(host.name);
  if (node === undefined || leasesInEtcd(context.cluster)) return false;
  const bridge = context.facts[host.name]?.interfaces.find(({ name }) => name === BRIDGE);
  const gateway = bridge?.addresses.find(({ address }) => isIPv4(address))?.address;
  const hasOtherSubnet = gateway !== undefined && node.podCidr !== undefined && !contains(node.podCidr, gateway);
  return hasOtherSubnet || (isUnleased(node) && stateOf(context, host).units[FLANNELD_UNIT]?.active === 'active');
}
