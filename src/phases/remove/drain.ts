import { several } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { deleting, stepId, type Desired } from '../../engine/step.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { plannedHosts, stateOf, type Context } from '../context/context.ts';
import { observerOf } from '../observer.ts';
import { isAway } from '../rollout/away.ts';
import { cordonNodes } from '../tasks/cordon.ts';
import { drainNode } from '../tasks/drain.ts';
import { podDataLosses } from './local-volumes.ts';
import { stepOf, type Removal } from './removal.ts';

/** Evicts the pods first, so that they start on other nodes. */
export function drain({ dead, force, timeout }: Removal): Phase<Context> {
  return {
    id: 'drain',
    title: 'Drain',
    summary: 'Cordons the nodes and evicts their pods; PodDisruptionBudgets are respected.',
    plan(context) {
      const leaving = plannedHosts(context).filter((host) => isNode(host) && registeredNodes(context)?.has(host.name));
      const first = leaving.length > 1 && !dead ? [cordonAll(observerOf(context)!, leaving)] : [];
      const drains = leaving.map((host): Desired => ({
        id: stepOf(context, 'drain', host),
        host: observerOf(context)!.name,
        concerns: host.name,
        summary: dead ? `cordon ${host.name}` : `cordon and drain ${host.name}`,
        action: dead
          ? cordonNodes.action({}, { each: [host.name] })
          : drainNode.action({ node: host.name, force, timeout, kubelet: kubeletRuns(context, host) && !isAway(context, host) }),
        ...deleting(podDataLosses(context, host)),
        needs: first.map(({ id }) => id),
      }));
      return [...first, ...drains];
    },
  };
}

/** Only a few drains run at a time, and their pods must not move to nodes that are drained later. */
function cordonAll(observer: Host, hosts: readonly Host[]): Desired {
  const names = hosts.map(({ name }) => name);
  return {
    id: stepId(observer.name, 'remove', 'cordon'),
    host: observer.name,
    summary: `cordon ${several(names)}`,
    action: cordonNodes.action({}, { each: names }),
  };
}

function kubeletRuns(context: Context, host: Host): boolean {
  return ['active', 'activating'].includes(stateOf(context, host).units['kubelet.service']?.active ?? '');
}
