import { isNode } from '../../components/topology.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { waiting, type Desired, type StepId } from '../../engine/step.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { observerOf } from '../observer.ts';
import { drainStep, uncordonStep } from '../steps/step-ids.ts';
import { uncordonNode } from '../tasks/cordon.ts';
import { drainNode } from '../tasks/drain.ts';
import { isAway, isDrainedBy, type DrainPolicy } from './away.ts';
import { refuseStoppingQuorum, serverOrder } from './server-order.ts';

export interface RollOptions {
  /** In the preferred order. */
  hosts: readonly Host[];
  /** What the first batch waits for. */
  after?: readonly StepId[];
  /** What one host waits for, in addition to the previous batch. */
  before?(host: Host): readonly StepId[];
  /** The work interrupts etcd and API servers too, as a reboot does. Their hosts then go first, one at a time. */
  stopsServers?: boolean;
  /** Without it, pods stay on their nodes. */
  drain?: DrainPolicy | undefined;
  /** The steps for one host. Steps that other phases plan join the rolling update through `inTurn` instead. */
  work?(host: Host): readonly Desired[];
  /** The health check that ends a host's update, or its id if another phase plans it. */
  gate(host: Host): Desired | StepId;
}

export interface NodeRollout {
  /** The hosts of a batch are changed together, once all hosts of the previous one are healthy and uncordoned. */
  batches: readonly (readonly Host[])[];
  isDrained(host: Host): boolean;
  /** For each host: drain, work, gate and uncordon. */
  steps(): Desired[];
  /** Makes the step wait until the host's batch starts and the host is drained. */
  inTurn<D extends Desired>(host: Host, step: D): D;
  /** The steps after which the rolling update is complete. */
  completion(): StepId[];
}

/**
 * Plans a rolling update of hosts: one host as a canary, then batches of at most `rollout.maxUnavailable`. A failure stops all later
 * batches. Throws QUORUM_AT_RISK (refused).
 */
export function rollNodes(context: Context, options: RollOptions): NodeRollout {
  const { after = [], before, drain, work, gate } = options;
  const observer = observerOf(context);
  const nodes = registeredNodes(context);
  const batches = batchesOf(context, options);
  const gateId = (host: Host): StepId => {
    const check = gate(host);
    return typeof check === 'string' ? check : check.id;
  };
  const endOf = (host: Host): StepId[] => [gateId(host), ...(observer ? [uncordonStep(observer, host)] : [])];
  const startOf = new Map(
    batches.flatMap((batch, i) => {
      const previous = i === 0 ? after : batches[i - 1]!.flatMap(endOf);
      return batch.map((host) => [host, [...previous, ...(before?.(host) ?? [])]]);
    }),
  );
  const isDrained = (host: Host): boolean => startOf.has(host) && isDrainedBy(context, drain, host);
  const inTurn: NodeRollout['inTurn'] = (host, step) =>
    waiting(step, { after: [...startOf.get(host)!, ...(observer ? [drainStep(observer, host)] : [])] });

  const drainSteps = (host: Host): Desired[] => {
    if (!observer || !drain || !nodes?.has(host.name) || !isDrained(host)) return [];
    const { force, timeout, reason } = drain;
    const action = drainNode.action({ node: host.name, force, timeout, reason, kubelet: !isAway(context, host) });
    const summary = `cordon and drain ${host.name}`;
    return [{ ...onBehalf(observer, host), id: drainStep(observer, host), summary, action, after: startOf.get(host)! }];
  };

  const workSteps = (host: Host): Desired[] => {
    const steps = work?.(host) ?? [];
    const check = gate(host);
    const checks = typeof check === 'string' ? [] : [waiting(check, { needs: steps.map(({ id }) => id) })];
    return [...steps, ...checks].map((step) => inTurn(host, step));
  };

  const uncordonSteps = (host: Host): Desired[] => {
    const node = nodes?.get(host.name);
    if (!observer || !drain || !node || !(node.cordonedByUs || isDrained(host))) return [];
    const action = uncordonNode.action({ node: host.name });
    return [
      { ...onBehalf(observer, host), id: uncordonStep(observer, host), summary: `uncordon ${host.name}`, action, after: [gateId(host)] },
    ];
  };

  return {
    batches,
    isDrained,
    inTurn,
    steps: () => [
      // An interrupted run may have finished the work on these, and left them cordoned.
      ...plannedHosts(context).flatMap((host) => (startOf.has(host) ? [] : uncordonSteps(host))),
      ...batches.flat().flatMap((host) => [...drainSteps(host), ...workSteps(host), ...uncordonSteps(host)]),
    ],
    completion: () => batches.flat().flatMap(endOf),
  };
}

const onBehalf = (observer: Host, host: Host): Pick<Desired, 'host' | 'concerns' | 'lane'> => ({
  host: observer.name,
  concerns: host.name,
  lane: 'api',
});

function batchesOf(context: Context, { hosts, stopsServers }: RollOptions): Host[][] {
  const servers = stopsServers ? serverOrder(context, hosts) : [];
  if (stopsServers) refuseStoppingQuorum(context, servers);
  const [canary, ...rest] = hosts.filter((host) => !servers.includes(host));
  const single = [...servers, ...(canary ? [canary] : [])].map((host) => [host]);
  if (rest.length === 0) return single;
  // Other nodes that are not ready count as unavailable.
  const rolled = new Set(hosts);
  const unavailable = context.cluster.hosts.filter((host) => isNode(host) && !rolled.has(host) && isAway(context, host));
  const size = Math.max(1, batchSize(context.cluster) - unavailable.length);
  return [...single, ...Array.from({ length: Math.ceil(rest.length / size) }, (_, i) => rest.slice(i * size, (i + 1) * size))];
}

/** How many nodes may be unavailable at once. A percentage allows at least one. */
function batchSize({ hosts, rollout: { maxUnavailable } }: Cluster): number {
  if (typeof maxUnavailable === 'number') return maxUnavailable;
  return Math.max(1, Math.floor((hosts.filter(isNode).length * Number.parseInt(maxUnavailable, 10)) / 100));
}
