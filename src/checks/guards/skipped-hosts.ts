import { SlipwayError } from '../../base/errors.ts';
import { list, several } from '../../base/words.ts';
import type { Component } from '../../components/component.ts';
import { etcd } from '../../components/etcd.ts';
import { API_SERVER_UNIT } from '../../components/kube-apiserver.ts';
import { kubelet } from '../../components/kubelet.ts';
import { controlPlanes, etcdMembers, isServer } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Step } from '../../engine/step.ts';
import { isBare, plannedHosts, type Context } from '../../phases/context/context.ts';
import { isRestore, upgradeOf } from '../../phases/context/intent.ts';
import { nodesLeftUnlabeled } from '../../phases/node-settings.ts';
import { observerOf } from '../../phases/observer.ts';
import { hasUnit } from '../../phases/rollout/turn.ts';
import { unitStep } from '../../phases/steps/step-ids.ts';
import { etcdHasData, quorumOf } from '../../view/members.ts';
import { nodesThatHadApi } from '../../phases/context/known-nodes.ts';
import { registeredNodes } from '../../view/nodes.ts';
import type { CheckTools } from '../tools.ts';
import { pendingWorkOf, pendingText, readPendingWork } from '../../phases/context/pending-work.ts';

/** Warns of the unreachable hosts that the plan skips, and of the work pending on them. */
export async function warnOfSkipped(context: Context, { state, emit }: CheckTools): Promise<void> {
  const { skipped = [], versions } = context;
  if (skipped.length === 0) return;
  const pendingByHost = await readPendingWork(state.directory);
  const command = upgradeOf(context) ? `slipway upgrade --to ${versions.kubernetes}` : 'slipway apply';
  for (const { host, error } of skipped) {
    const pendingWork = pendingWorkOf(pendingByHost, host);
    emit({
      code: 'warning',
      message: `${host.name} cannot be reached and is skipped: ${error.message}${pendingWork === undefined ? '' : `; it has been ${pendingText(pendingWork)}`}`,
      hint: `when it is reachable: ${command}${isServer(host) ? '; etcd may need it for quorum' : ''}`,
    });
  }
}

/** Warns of nodes whose labels and taints are not set, because --limit includes no control plane. */
export function warnOfUnlabelled(context: Context, { emit }: CheckTools): void {
  const unlabelled = nodesLeftUnlabeled(context);
  if (unlabelled.length === 0) return;
  const observer = controlPlanes(context.cluster)[0]!.name;
  emit({
    code: 'warning',
    message: `labels and taints of ${unlabelled.join(', ')} are not set: that is done through a control plane, and --limit has none`,
    hint: `run slipway apply afterwards, or --limit ${[observer, ...unlabelled].join(',')}`,
  });
}

/** Warns that the plan may lack changes that can be found only through the API. */
export function warnOfUnavailableApi(context: Context, { emit }: CheckTools): void {
  if (isRestore(context) || !observerOf(context) || registeredNodes(context) !== undefined || nodesThatHadApi(context).length === 0) return;
  emit({
    code: 'warning',
    message: 'no API server responds: add-ons, manifests, labels and taints removed from the cluster file are not pruned',
    hint: 'when one responds again, slipway plan shows whether there are any',
  });
}

/**
 * Refuses to start components that would wait forever for uninstalled hosts outside --limit: a new etcd cluster needs a majority of its
 * members, and a node needs a control plane. Hosts that were not read may be installed. Throws FOUNDERS_LEFT_OUT (refused).
 */
export function refuseWithoutBootstrapHosts(steps: readonly Step[], context: Context): void {
  const planned = plannedHosts(context);
  const ids = new Set(steps.map(({ id }) => id));
  const starts = (component: Component): boolean => planned.some((host) => ids.has(unitStep(host, component)));
  const isLeftOut = (host: Host): boolean => !planned.includes(host) && isBare(context, host) && !hasUnit(context, host, API_SERVER_UNIT);
  const members = etcdMembers(context.cluster);
  const absent = members.filter(isLeftOut);
  const quorum = quorumOf(members.length);
  const lacksEtcd = members.length - absent.length < quorum && !etcdHasData(context);
  const lacksApi = starts(kubelet) && controlPlanes(context.cluster).every(isLeftOut);
  if (!lacksApi && !(lacksEtcd && (starts(etcd) || starts(kubelet)))) return;
  const missing = [...new Set([...(lacksEtcd ? absent : []), ...(lacksApi ? controlPlanes(context.cluster) : [])])].map(({ name }) => name);
  const why = lacksApi
    ? 'a node needs a control plane'
    : `a new etcd cluster needs a majority of its members (${quorum} of ${members.length})`;
  throw new SlipwayError(`${several(planned.map(({ name }) => name))} cannot be installed without ${list(missing)}: ${why}`, {
    code: 'FOUNDERS_LEFT_OUT',
    category: 'refused',
    hint: `add ${list(missing)} to --limit; to begin with a smaller cluster, write only its hosts to the cluster file, and slipway join the others later`,
  });
}
