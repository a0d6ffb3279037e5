import semver from 'semver';
import { groupBy } from '../../base/group.ts';
import { apiEndpoint } from '../../components/api-endpoint.ts';
import type { Component } from '../../components/component.ts';
import { versionsOn } from '../../components/declare.ts';
import { flanneld } from '../../components/flanneld.ts';
import { components as all, serverComponents } from '../../components/index.ts';
import { kubelet } from '../../components/kubelet.ts';
import { isNode } from '../../components/topology.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { waiting, type Desired, type StepId } from '../../engine/step.ts';
import { oncePerContext, plannedHosts, type Context } from '../context/context.ts';
import { foreignUnits } from '../foreign/units.ts';
import { install, stepsOf, type Installation } from '../steps/install.ts';
import { hasOtherBackend } from '../context/backends.ts';
import { observerOf } from '../nodes.ts';
import { apiStep, drainStep, readyStep, reloadStep, savedStep, servesStep, trustStep, uncordonStep } from '../steps/step-ids.ts';
import { isAway, isDrained } from './away.ts';
import { nodesFirst, restarts } from './turn.ts';

/**
 * Gives nodes that serve their turn, a batch after the other, the first of a single one. What differs on a node is replaced in its turn and not before,
 * and put back when the node does not serve then as it did before (see node-gate.ts). What does not serve is started at once.
 */
export function inBatches(context: Context): (installation: Installation) => Desired[] {
  const turns = turnsOf(context);
  return (installation) => {
    const { host, component, inputs, start } = installation;
    if (changesAtOnce(context, installation) && restarts(context, installation))
      return [...inputs, { ...start!, effect: 'pods on different nodes do not reach each other until all have the new backend' }];
    const turn = turns.get(host);
    if (!turn?.restarted.includes(component)) return stepsOf([installation]);
    const restart = waiting(
      { ...start!, effect: effectOf(context, host, turn) },
      { after: [trustStep(host), ...turn.after, ...ofObserver(context, host, drainStep)] },
    );
    return [...inputs, restart].map((step) => ({ ...step, lane: 'rollout', change: nodeChange(host) }));
  };
}

function effectOf(context: Context, host: Host, { restarted }: Turn): string {
  if (isDrained(context, host)) return 'pods move to other nodes first';
  return restarted.includes(kubelet) && semver.lt(versionsOn(context, host).kubelet, KEEPS_READINESS)
    ? 'pods keep running, and those with probes leave their Services for some seconds'
    : 'pods keep running';
}

/** A kubelet before it takes a container for not ready until it has probed it itself (kubernetes, the feature gate ChangeContainerStatusOnKubeletRestart). */
const KEEPS_READINESS = '1.35.0';

export const nodeChange = ({ name }: Host): string => `${name}/node`;

/** By what the node itself runs: what one says of its backend takes no other's turn away. */
const changesAtOnce = (context: Context, { host, component }: Installation): boolean =>
  component === flanneld && hasOtherBackend(context, host);

/** The turn of a node: what is restarted in it, and what must be well before. */
interface Turn {
  batch: number;
  restarted: readonly Component[];
  after: readonly StepId[];
}

/** Of the nodes on which something that serves is restarted. */
const turnsOf = oncePerContext((context): ReadonlyMap<Host, Turn> => {
  const components = all.filter((component) => component.rollout === 'batches');
  const restarted = groupBy(
    install(context, ...components).filter((installation) => restarts(context, installation) && !changesAtOnce(context, installation)),
    ({ host }) => host,
  );
  // The way back may be the cure of a node that is not ready, and budgets hold the pods of others while its own are missing.
  const rank = (host: Host): number => (nodesFirst(context) && isAway(context, host) ? 0 : 1);
  const [first, ...rest] = [...restarted.keys()]
    .filter((host) => isNode(host) && foreignUnits(context, host).length === 0)
    .toSorted((a, b) => rank(a) - rank(b));
  if (first === undefined) return new Map();
  // Those that are away already count.
  const away = context.cluster.hosts.filter((host) => isNode(host) && !restarted.has(host) && isAway(context, host));
  const size = Math.max(1, batchSize(context.cluster) - away.length);
  const batches = [[first], ...Array.from({ length: Math.ceil(rest.length / size) }, (_, i) => rest.slice(i * size, (i + 1) * size))];
  return new Map(
    batches.flatMap((hosts, i) => {
      const after =
        i === 0
          ? nodesFirst(context)
            ? plannedHosts(context).map(savedStep)
            : controlPlanesServe(context)
          : batches[i - 1]!.flatMap((host) => [readyStep(host), ...ofObserver(context, host, uncordonStep)]);
      return hosts.map((host) => {
        const components = restarted.get(host)!.map(({ component }) => component);
        // Its gate asks through its load balancer, which may know the API servers by addresses that are gone.
        const reload = components.includes(apiEndpoint) || nodesFirst(context) ? [] : [reloadStep(host)];
        return [host, { batch: i, restarted: components, after: [...after, ...reload] }];
      });
    }),
  );
});

/** What is waited for before the control planes have their turns, where those of the nodes come first. */
export const afterNodes = (context: Context): StepId[] =>
  nodesFirst(context) ? [...turnsOf(context).keys()].flatMap((host) => [readyStep(host), ...ofObserver(context, host, uncordonStep)]) : [];

/** A step that the observer takes for a host, in an upgrade; nobody waits for it otherwise. */
function ofObserver(context: Context, host: Host, step: (observer: Host, host: Host) => StepId): StepId[] {
  const observer = observerOf(context);
  return observer === undefined ? [] : [step(observer, host)];
}

/** What is waited for before a node is drained for its turn; undefined: it has none. */
export const beforeTurn = (context: Context, host: Host): readonly StepId[] | undefined => turnsOf(context).get(host)?.after;

/** The same for nodes that have their turns together. */
export const batchOf = (context: Context, host: Host): number | undefined => turnsOf(context).get(host)?.batch;

/** Whether something that serves is restarted on a node. */
export const hasTurn = (context: Context, host: Host): boolean => turnsOf(context).has(host);

/** The components that are restarted in the turn of a node; none where it has no turn. */
export const restartedInTurn = (context: Context, host: Host): readonly Component[] => turnsOf(context).get(host)?.restarted ?? [];

function controlPlanesServe(context: Context): StepId[] {
  const observer = observerOf(context);
  return [
    ...(observer === undefined ? [] : [apiStep(observer)]),
    ...plannedHosts(context).flatMap((host) => serverComponents.map((component) => servesStep(host, component))),
  ];
}

/** How many nodes may be away at once: of a percentage at least one. */
export function batchSize({ hosts, rollout: { maxUnavailable } }: Cluster): number {
  if (typeof maxUnavailable === 'number') return maxUnavailable;
  return Math.max(1, Math.floor((hosts.filter(isNode).length * Number.parseInt(maxUnavailable, 10)) / 100));
}
