import { quote } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { isNode, KUBECTL, leasesInEtcd, nodeAddress } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Desired } from '../../engine/step.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { forgetLease } from '../flannel-store.ts';
import { observerOf } from '../nodes.ts';
import { refuseKubelet } from '../removed-hosts.ts';
import { resetStep } from '../steps/step-ids.ts';
import { stepOf, type Removal } from './removal.ts';
import { deletePods, detachVolumes } from './volumes.ts';

export function forgetNodes({ dead }: Removal): Phase<Context> {
  return {
    id: 'forget-nodes',
    title: 'Delete the nodes',
    summary: 'Deletes the nodes; one that was removed as dead cannot register again should it start.',
    plan: (context) =>
      plannedHosts(context)
        // Where its node is deleted already, one that is dead may still start again, and its pods and its lease may be left.
        .filter((host) => isNode(host) && (registeredNodes(context)?.has(host.name) || dead || leasesInEtcd(context.cluster)))
        .map((host): Desired => ({
          id: stepOf(context, 'node', host),
          host: observerOf(context)!.name,
          concerns: host.name,
          summary: dead ? `delete the node ${host.name}, and block it from registering again` : `delete the node ${host.name}`,
          action: { kind: 'script', script: forgetScript(context, { host, dead }) },
          // A kubelet that still runs would register it again, and a bridge that is left would have the subnet that the node loses.
          after: [
            stepOf(context, 'drain', host),
            stepOf(context, 'leave-etcd', host),
            // Its labels are needed to find them again after an interruption.
            stepOf(context, 'volumes', host),
            resetStep(host, 'units'),
            resetStep(host, 'network'),
          ],
        })),
  };
}

function forgetScript(context: Context, { host, dead }: { host: Host; dead: boolean }): string {
  return [
    ...(dead ? [refuseKubelet(context, host)] : []),
    detachVolumes(host.name),
    `${KUBECTL} delete node ${quote(host.name)} --ignore-not-found --wait=false`,
    // The API would do it a minute later. Until then Services lead to pods that are gone, those of the DNS too.
    ...(dead ? [deletePods(host.name)] : []),
    ...(leasesInEtcd(context.cluster) ? [forgetLease(nodeAddress(host))] : []),
    scriptOf('phases/node-is-gone', { KUBECTL, NODE: host.name }),
  ].join('\n');
}
