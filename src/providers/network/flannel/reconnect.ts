import { scriptOf } from '../../../base/scripts.ts';
import type { Host } from '../../../config/cluster.ts';
import { stepId, type Desired } from '../../../engine/step.ts';
import { stateOf, type Context } from '../../../phases/context/context.ts';
import { nodeOf } from '../../../phases/context/known-nodes.ts';
import { observerOf } from '../../../phases/observer.ts';
import { restartToRecreate } from '../../../phases/reconnect.ts';
import { apiStep, readyStep, registerStep, runsAgainStep } from '../../../phases/steps/step-ids.ts';
import { missingDaemonFiles } from '../../../view/daemon-files.ts';
import { hasOtherBackend } from './backends.ts';
import { BRIDGE, CNI_CONFIG } from './cni-config.ts';
import { flanneld, FLANNELD_UNIT, flannelLinks, LEASES, SUBNET_FILE } from './flanneld.ts';
import { LOOSE_PODS, loosePods, loosePodsFunctions } from './loose-pods.ts';

export const STARTUP_FILES = [CNI_CONFIG, SUBNET_FILE];

export const lostCniFiles = (context: Context, host: Host): string[] =>
  missingDaemonFiles(stateOf(context, host), FLANNELD_UNIT, [CNI_CONFIG]);

export function reconnect(context: Context, host: Host): Desired[] {
  const state = stateOf(context, host);
  const observer = observerOf(context);
  const lost = [...missingDaemonFiles(state, FLANNELD_UNIT, STARTUP_FILES), ...lostRoutes(context, host)];
  const hasLoosePods = isUnrouted(context, host, BRIDGE) || loosePods(state.probes[LOOSE_PODS]).length > 0;
  // flanneld does not start without the API and its Node, and with wireguard and udp its interface is gone until then.
  const after = [...(observer ? [apiStep(observer)] : []), registerStep(host)];
  return [
    ...restartToRecreate(context, host, { daemon: flanneld.name, lost, after }),
    ...(hasLoosePods ? [reconnectPods(context, host)] : []),
  ];
}

/** An interface loses its routes when it is down for a moment, or when a network manager removes them. */
function isUnrouted({ facts }: Context, host: Host, link: string): boolean {
  const { interfaces, routes } = facts[host.name]!;
  return interfaces.some(({ name }) => name === link) && !routes.some(({ device }) => device === link);
}

/** flanneld adds a route when it learns of a node. Only host-gw, which has no interface, restores routes later. */
function lostRoutes(context: Context, host: Host): string[] {
  const link = flannelLinks[context.cluster.network.flannel.backend];
  if (link === undefined || !isUnrouted(context, host, link) || stateOf(context, host).units[FLANNELD_UNIT]?.active !== 'active') return [];
  const isPeer = (other: Host): boolean =>
    other.name !== host.name && nodeOf(context, other)?.ready === 'True' && !hasOtherBackend(context, other);
  return !hasOtherBackend(context, host) && context.cluster.hosts.some(isPeer) ? [`the routes of ${link}`] : [];
}

const reconnectPods = (context: Context, host: Host): Desired => ({
  id: stepId(host.name, 'reconnect', 'pods'),
  host: host.name,
  summary: `reattach running pods to ${BRIDGE} and restore their addresses`,
  action: { kind: 'script', script: loosePodsFunctions(context) + scriptOf('phases/reconnect-pods', { BRIDGE, LEASES, SUBNET_FILE }) },
  after: [readyStep(host), registerStep(host), runsAgainStep(host, flanneld)],
});
