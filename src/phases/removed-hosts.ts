import { isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { removedNodes } from '../view/nodes.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { isRestore } from './context/intent.ts';
import { observerOf } from './observer.ts';
import { readmitStep } from './steps/step-ids.ts';
import { readmitNodes } from './tasks/remove-node.ts';

/** Lets hosts that were removed as dead register their nodes again, once they are back in the cluster file. */
export const removedHosts: Phase<Context> = {
  id: 'removed-hosts',
  title: 'Removed hosts',
  summary: 'Allows hosts that were removed as dead to rejoin.',
  plan(context) {
    const observer = observerOf(context);
    const hosts = returningHosts(context);
    if (!observer || hosts.length === 0) return [];
    return [
      {
        id: readmitStep(observer),
        host: observer.name,
        lane: 'api',
        summary: `allow ${hosts.map(({ name }) => name).join(', ')} to rejoin after removal`,
        action: readmitNodes.action({ nodes: hosts.map(({ name }) => name) }),
        // Restored data may date from before the host joined again.
        drift: isRestore(context),
      },
    ];
  },
};

function returningHosts(context: Context): Host[] {
  const removed = removedNodes(context);
  return plannedHosts(context).filter((host) => isNode(host) && removed.has(host.name));
}
