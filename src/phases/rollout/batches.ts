import semver from 'semver';
import { groupBy } from '../../base/group.ts';
import { API_ENDPOINT } from '../../components/api-endpoint.ts';
import type { Component } from '../../components/component.ts';
import { versionsOn } from '../../components/declare.ts';
import { componentsOf, serverComponents } from '../../components/index.ts';
import { kubelet } from '../../components/kubelet.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { waiting, type Desired, type StepId } from '../../engine/step.ts';
import { oncePerContext, plannedHosts, type Context } from '../context/context.ts';
import { foreignUnits } from '../foreign/units.ts';
import { install, stepsOf, type Installation } from '../steps/install.ts';
import { observerOf } from '../observer.ts';
import { apiStep, readyStep, reloadStep, etcdSnapshotStep, healthyStep, trustStep } from '../steps/step-ids.ts';
import { isAway, upgradeDrain } from './away.ts';
import { rollNodes, type NodeRollout } from './roll-nodes.ts';
import { nodesFirst, restarts } from './turn.ts';

/**
 * Updates running nodes in batches, starting with a single node. A node's files are replaced only when its batch starts, and are rolled
 * back if it is then less healthy than before (see node-gate.ts). Components that are not running are started immediately.
 */
export function inBatches(context: Context): (installation: Installation) => Desired[] {
  const rollout = nodeRollout(context);
  return (installation) => {
    const { host, component, inputs, start } = installation;
    const effect = outageOf(context, installation);
    if (effect !== undefined && restarts(context, installation)) return [...inputs, { ...start!, effect }];
    if (!restartedInRollout(context, host).includes(component)) return stepsOf([installation]);
    const restart = rollout.inTurn(host, waiting({ ...start!, effect: effectOf(context, host) }, { after: [trustStep(host)] }));
    return [...inputs, restart].map((step) => ({ ...step, lane: 'rollout', change: nodeChange(host) }));
  };
}

function effectOf(context: Context, host: Host): string {
  if (nodeRollout(context).isDrained(host)) return 'pods move to other nodes first';
  return restartedInRollout(context, host).includes(kubelet) && semver.lt(versionsOn(context, host).kubelet, KEEPS_READINESS)
    ? 'pods keep running, and those with probes leave their Services for some seconds'
    : 'pods keep running';
}

/**
 * Before this version, a restarted kubelet marks containers as not ready until it has probed them (kubernetes, the feature gate
 * ChangeContainerStatusOnKubeletRestart).
 */
const KEEPS_READINESS = '1.35.0';

export const nodeChange = ({ name }: Host): string => `${name}/node`;

/** The effect of a restart that is no part of the rolling update, because all nodes must have it at once. */
const outageOf = (context: Context, { host, component }: Installation): string | undefined =>
  podNetworkOf(context).outage?.(context, host, component);

/** The components that the rolling update restarts on each node. */
const restartsOf = oncePerContext((context): ReadonlyMap<Host, readonly Component[]> => {
  const components = componentsOf(context).filter((component) => component.rollout === 'batches');
  const restarted = groupBy(
    install(context, ...components).filter((installation) => restarts(context, installation) && !outageOf(context, installation)),
    ({ host }) => host,
  );
  return new Map(
    [...restarted]
      .filter(([host]) => isNode(host) && foreignUnits(context, host).length === 0)
      .map(([host, installations]) => [host, installations.map(({ component }) => component)]),
  );
});

/** The rolling update of apply and upgrade. The phases of the components plan its work, and the phase `ready` its gates. */
export const nodeRollout = oncePerContext((context): NodeRollout => {
  // A rollback may be what fixes a node that is not ready, and PodDisruptionBudgets block other drains while its pods are missing.
  const rank = (host: Host): number => (nodesFirst(context) && isAway(context, host) ? 0 : 1);
  return rollNodes(context, {
    hosts: [...restartsOf(context).keys()].sort((a, b) => rank(a) - rank(b)),
    after: nodesFirst(context) ? plannedHosts(context).map(etcdSnapshotStep) : controlPlanesServe(context),
    // The gate reaches the API through the node's load balancer, which may still list addresses that are gone.
    before: (host) =>
      restartedInRollout(context, host).some(({ name }) => name === API_ENDPOINT) || nodesFirst(context) ? [] : [reloadStep(host)],
    drain: upgradeDrain(context),
    gate: readyStep,
  });
});

/** What the control planes wait for when the nodes are updated first. */
export const afterNodes = (context: Context): StepId[] => (nodesFirst(context) ? nodeRollout(context).completion() : []);

/** Whether a running component is restarted on a node. */
export const isInRollout = (context: Context, host: Host): boolean => restartsOf(context).has(host);

/** The components that the rolling update restarts on a node, if any. */
export const restartedInRollout = (context: Context, host: Host): readonly Component[] => restartsOf(context).get(host) ?? [];

function controlPlanesServe(context: Context): StepId[] {
  const observer = observerOf(context);
  return [
    ...(observer === undefined ? [] : [apiStep(observer)]),
    ...plannedHosts(context).flatMap((host) => serverComponents.map((component) => healthyStep(host, component))),
  ];
}
