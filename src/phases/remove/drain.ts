import { quote, type Shell } from '../../base/quote.ts';
import { several } from '../../base/words.ts';
import { isNode, KUBECTL } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { deleting, stepId, type Desired } from '../../engine/step.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { plannedHosts, stateOf, type Context } from '../context/context.ts';
import { observerOf } from '../nodes.ts';
import { isAway } from '../rollout/away.ts';
import { drainScript, type DrainOptions } from '../steps/drain.ts';
import { inBursts } from '../steps/in-bursts.ts';
import { leftByPods } from './local-volumes.ts';
import { stepOf, type Removal } from './removal.ts';
import { awaitUnmounted } from './volumes.ts';

/** Evicts the pods, so that what runs there starts elsewhere first. */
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
          ? { kind: 'script', script: `${KUBECTL} cordon ${quote(host.name)}` }
          : {
              kind: 'script',
              script: evacuation({ node: host.name, force, timeout, kubelet: kubeletRuns(context, host) && !isAway(context, host) }),
              progress: true,
              timeoutSeconds: timeout,
            },
        ...deleting(leftByPods(context, host)),
        needs: first.map(({ id }) => id),
      }));
      return [...first, ...drains];
    },
  };
}

/** Only a few drains run at a time, one in each session of the observer: their pods must not move to nodes whose drains are yet to come. */
function cordonAll(observer: Host, hosts: readonly Host[]): Desired {
  const names = hosts.map(({ name }) => name);
  return {
    id: stepId(observer.name, 'remove', 'cordon'),
    host: observer.name,
    summary: `cordon ${several(names)}`,
    action: { kind: 'script', each: names, script: inBursts(`${KUBECTL} cordon $s_some`) },
  };
}

const evacuation = (options: DrainOptions): Shell =>
  drainScript({ ...options, leaving: true }) + (options.kubelet ? awaitUnmounted(options.node) : '');

function kubeletRuns(context: Context, host: Host): boolean {
  return ['active', 'activating'].includes(stateOf(context, host).units['kubelet.service']?.active ?? '');
}
