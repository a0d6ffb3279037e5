import { sh } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { list } from '../base/words.ts';
import type { Component } from '../components/component.ts';
import { containerd, containerdPlace } from '../components/containerd.ts';
import { CNI_CONFIG } from '../components/cni.ts';
import { flanneld, flannelLinks, LEASES, SUBNET_FILE } from '../components/flanneld.ts';
import { BRIDGE, isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, type Desired, type StepId } from '../engine/step.ts';
import { lostBy } from '../view/daemon-files.ts';
import { LOOSE_PODS, LOOSE_PODS_PROBE, loosePods } from '../view/loose-pods.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { nodeOf } from './context/known-nodes.ts';
import { hasOtherBackend } from './context/backends.ts';
import { observerOf } from './nodes.ts';
import { untilRunning } from './rollout/turn.ts';
import { installOn } from './steps/install.ts';
import { apiStep, readyStep, registerStep, remadeStep, runsAgainStep } from './steps/step-ids.ts';

const FLANNELD = 'flanneld.service';

/** No phase of apply: these restarts wait for no turn, and pods go on running through them. */
export const reconnect: Phase<Context> = {
  id: 'reconnect',
  title: 'Reconnect nodes and pods',
  summary: 'Restarts containerd and flanneld where something that they create at startup is missing, and reconnects running pods.',
  plan(context) {
    const observer = observerOf(context);
    const steps = plannedHosts(context)
      .filter(isNode)
      .flatMap((host) => stepsOn(context, host, observer));
    // Steps of the other lanes may wait for a node that works.
    return steps.map((step) => ({ ...step, drift: true, lane: 'reloads' }));
  },
};

function stepsOn(context: Context, host: Host, observer: Host | undefined): Desired[] {
  const state = stateOf(context, host);
  const ofFlanneld = [...lostBy(state, FLANNELD, [CNI_CONFIG, SUBNET_FILE]), ...lostRoutes(context, host)];
  const hasLoosePods = isUnrouted(context, host, BRIDGE) || loosePods(state.probes[LOOSE_PODS_PROBE.name]).length > 0;
  // flanneld does not come up without the API and its node, and with wireguard and udp its link is gone until then.
  const after = [...(observer ? [apiStep(observer)] : []), registerStep(host)];
  return [
    ...restart(context, host, { component: containerd, lost: lostByContainerd(context, host) }),
    ...restart(context, host, { component: flanneld, lost: ofFlanneld, after }),
    ...(hasLoosePods ? [reconnectPods(host)] : []),
  ];
}

/** What it is restarted for. It watches the directory of CNI that was there when it started, wherever that has been moved. */
export function lostByContainerd(context: Context, host: Host): string[] {
  const state = stateOf(context, host);
  const { unit, socket } = containerdPlace(context.facts[host.name]!);
  return [...lostBy(state, unit, [socket]), ...lostBy(state, FLANNELD, [CNI_CONFIG])];
}

/** As a link is that was down for a moment, or whose routes a network manager has taken for stray ones. */
function isUnrouted({ facts }: Context, host: Host, link: string): boolean {
  const { interfaces, routes } = facts[host.name]!;
  return interfaces.some(({ name }) => name === link) && !routes.some(({ device }) => device === link);
}

/** flanneld makes a route when it hears of a node. Only host-gw, which has no link, looks after them later. */
function lostRoutes(context: Context, host: Host): string[] {
  const link = flannelLinks[context.cluster.network.flannel.backend];
  if (link === undefined || !isUnrouted(context, host, link) || stateOf(context, host).units[FLANNELD]?.active !== 'active') return [];
  const isPeer = (other: Host): boolean =>
    other.name !== host.name && nodeOf(context, other)?.ready === 'True' && !hasOtherBackend(context, other);
  return !hasOtherBackend(context, host) && context.cluster.hosts.some(isPeer) ? [`the routes of ${link}`] : [];
}

interface Restart {
  component: Component;
  lost: readonly string[];
  after?: readonly StepId[];
}

function restart(context: Context, host: Host, { component, lost, after = [] }: Restart): Desired[] {
  if (lost.length === 0) return [];
  const { inputs, start } = installOn(context, host, component)[0]!;
  const { name } = start!.action;
  const id = stepId(host.name, component.name, 'remake');
  return [
    {
      id,
      host: host.name,
      summary: `restart ${name}, which has lost ${list(lost)}`,
      action: { kind: 'script', script: sh`systemctl restart --no-block ${name}` },
      after: [...inputs.map((input) => input.id), start!.id, ...after],
    },
    {
      id: remadeStep(host, component),
      host: host.name,
      summary: `wait until ${name} is up`,
      action: untilRunning(context, name),
      onlyIfAny: [id],
    },
  ];
}

const reconnectPods = (host: Host): Desired => ({
  id: stepId(host.name, 'reconnect', 'pods'),
  host: host.name,
  summary: `reattach running pods to ${BRIDGE} and restore their addresses`,
  action: { kind: 'script', script: LOOSE_PODS + scriptOf('phases/reconnect-pods', { BRIDGE, LEASES, SUBNET_FILE }) },
  after: [readyStep(host), registerStep(host), runsAgainStep(host, flanneld)],
});
