import { SlipwayError } from '../base/errors.ts';
import { several } from '../base/words.ts';
import { etcd } from '../components/etcd.ts';
import { kubeApiserver } from '../components/kube-apiserver.ts';
import { kubelet } from '../components/kubelet.ts';
import { endpointOf } from '../components/provider.ts';
import { isNode, isServer, nodeAddress } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { domainComplaint } from '../config/syntax.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId } from '../engine/step.ts';
import { stagesTaken } from '../pki/rotation.ts';
import { knownMembers, unfinishedRestore } from '../view/members.ts';
import { registeredNodes, removedNodes } from '../view/nodes.ts';
import { stateOf, type Context } from './context/context.ts';
import { stagesOn } from './context/identity.ts';
import { hasNotJoined, withInstalledSettings } from './context/as-installed.ts';
import { observerOf } from './observer.ts';
import { isPending } from './steps/drift.ts';
import { installOn } from './steps/install.ts';
import { apiStep, readyStep } from './steps/step-ids.ts';
import { removeRestoredNodes } from './tasks/remove-node.ts';

/**
 * Whether a repair cannot finish the restore: a host has to be installed, has another address or other control planes, or gets the keys
 * from before a rotation. An interrupted restore may have erased the signs of that. `context`: from before the restore changes anything.
 */
export function needsFullApply(found: Context): boolean {
  const context = withInstalledSettings(found);
  const isUninstalled = (host: Host): boolean =>
    installOn(context, host, etcd, kubeApiserver, kubelet).some(({ start }) => !(start!.id in stateOf(context, host).recorded));
  const hasMoved = (host: Host): boolean => {
    const { issuedFor } = context.inventory.certificates[`${host.name}/${isNode(host) ? 'kubelet-server' : 'etcd-peer'}`] ?? {};
    return issuedFor?.['IP addresses']?.split(' ').includes(nodeAddress(host)) !== true;
  };
  const hasOtherServers = (host: Host): boolean => {
    const step = endpointOf(context).serverListStep?.(context, host);
    return step !== undefined && isPending(context, step);
  };
  const hasOtherKeys = (host: Host): boolean => isServer(host) && stagesOn(context, host) !== stagesTaken(context.inventory);
  return (
    unfinishedRestore(context) !== undefined ||
    context.cluster.hosts.some((host) => isUninstalled(host) || hasMoved(host) || hasOtherServers(host) || hasOtherKeys(host))
  );
}

/** Whether the API responds with the cluster's own data, and not with those of an interrupted restore. */
const apiIsCurrent = (context: Context): boolean => registeredNodes(context) !== undefined && unfinishedRestore(context) === undefined;

/** The hosts that have left the cluster. `noted`: by the state directory; while the API responds, it knows better. */
export function removedHostNames(context: Context, noted: readonly string[]): string[] {
  const names = apiIsCurrent(context) ? [...noted.filter((name) => !registeredNodes(context)!.has(name)), ...removedNodes(context)] : noted;
  return [...new Set(names)].filter((name) => domainComplaint(name) === undefined).sort();
}

/**
 * A cluster file from the time of the backup still lists them, and the restore would install them again. Throws RESTORE_HOST_REMOVED
 * (refused).
 */
export function refuseRemovedHosts(context: Context, noted: readonly string[]): void {
  const removed = new Set(removedHostNames(context, noted));
  const members = knownMembers(context)?.members.map(({ name }) => name) ?? [];
  const isOutside = (host: Host): boolean => apiIsCurrent(context) && hasNotJoined(context, host) && !members.includes(host.name);
  const names = context.cluster.hosts.filter((host) => removed.has(host.name) || isOutside(host)).map(({ name }) => name);
  if (names.length === 0) return;
  const [was, it] = names.length === 1 ? ['was', 'it'] : ['were', 'them'];
  throw new SlipwayError(`the cluster file lists ${several(names)}, which ${was} removed from the cluster or never joined it`, {
    code: 'RESTORE_HOST_REMOVED',
    category: 'refused',
    where: names.length === 1 ? { host: names[0]! } : {},
    hint: `take ${it} out of the cluster file and restore again; slipway join can add ${it} afterwards`,
  });
}

export const removalSummary = (names: readonly string[]): string => `keep removed hosts out of the cluster: ${several(names)}`;

export const keepRemoved = (names: readonly string[]): Phase<Context> => ({
  id: 'keep-removed',
  title: 'Removed hosts',
  summary: 'Removes the nodes again that left the cluster after the restored data were saved.',
  plan(context) {
    const observer = observerOf(context);
    const [refused, nodes] = [removedNodes(context), registeredNodes(context)];
    const readmitted = names.filter((name) => !refused.has(name) || nodes?.has(name));
    if (observer === undefined || readmitted.length === 0) return [];
    return [
      {
        id: stepId(observer.name, 'removed-hosts', 'keep'),
        host: observer.name,
        summary: removalSummary(readmitted),
        action: removeRestoredNodes.action({ nodes: readmitted, optional: false }),
        drift: true,
        // Admission webhooks need their nodes.
        after: [apiStep(observer), ...context.cluster.hosts.map(readyStep)],
      },
    ];
  },
});
