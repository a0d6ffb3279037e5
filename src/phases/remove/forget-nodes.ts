import { leasesInEtcd, podNetworkOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Desired } from '../../engine/step.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { observerOf } from '../observer.ts';
import { resetStep } from '../steps/step-ids.ts';
import { deleteNode, type NodeDeletion } from '../tasks/remove-node.ts';
import { stepOf, type Removal } from './removal.ts';

export function forgetNodes({ dead }: Removal): Phase<Context> {
  return {
    id: 'forget-nodes',
    title: 'Delete the nodes',
    summary: 'Deletes the nodes; one that was removed as dead cannot register again should it start.',
    plan: (context) =>
      plannedHosts(context)
        // Even if the Node is already deleted, a dead host may boot again, and its pods and lease may remain.
        .filter((host) => isNode(host) && (registeredNodes(context)?.has(host.name) || dead || leasesInEtcd(context)))
        .map((host): Desired => ({
          id: stepOf(context, 'node', host),
          host: observerOf(context)!.name,
          concerns: host.name,
          summary: dead ? `delete the node ${host.name}, and block it from registering again` : `delete the node ${host.name}`,
          action: deleteNode.action({ node: host.name, dead, ...networkCleanUp(context, host) }),
          // A running kubelet would register the node again, and a remaining bridge would still use the subnet that the node releases.
          after: [
            stepOf(context, 'drain', host),
            stepOf(context, 'leave-etcd', host),
            // The Node's labels are needed to find its volumes again after an interruption.
            stepOf(context, 'volumes', host),
            resetStep(host, 'units'),
            resetStep(host, 'network'),
          ],
        })),
  };
}

/** What the pod network stores about the node outside the Kubernetes API. */
function networkCleanUp(context: Context, host: Host): Pick<NodeDeletion, 'cleanUp'> {
  const cleanUp = podNetworkOf(context).removeNode?.(context, host);
  return cleanUp === undefined ? {} : { cleanUp };
}
