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
import { leftUnlabelled, observerOf } from '../../phases/nodes.ts';
import { hasUnit } from '../../phases/rollout/turn.ts';
import { unitStep } from '../../phases/steps/step-ids.ts';
import { etcdHasData, quorumOf } from '../../view/members.ts';
import { nodesThatHadApi } from '../../phases/context/known-nodes.ts';
import { registeredNodes } from '../../view/nodes.ts';
import type { OpenCluster } from '../open/cluster.ts';
import { debtOf, debtText, readDebts } from '../owed.ts';

/** Says which hosts the plan goes on without, and what else it must do without for that. */
export async function warnOfSkipped({ skipped = [], upgrading, versions }: Context, { state, emit }: OpenCluster): Promise<void> {
  if (skipped.length === 0) return;
  const debts = await readDebts(state.directory);
  const command = upgrading ? `slipway upgrade --to ${versions.kubernetes}` : 'slipway apply';
  for (const { host, error } of skipped) {
    const debt = debtOf(debts, host);
    emit({
      code: 'warning',
      message: `${host.name} cannot be reached and is skipped: ${error.message}${debt === undefined ? '' : `; it has been ${debtText(debt)}`}`,
      hint: `when it is reachable: ${command}${isServer(host) ? '; etcd may need it for quorum' : ''}`,
    });
  }
}

/** Says whose labels and taints stay as they are, because the limit has nobody who could set them. */
export function warnOfUnlabelled(context: Context, { emit }: OpenCluster): void {
  const unlabelled = leftUnlabelled(context);
  if (unlabelled.length === 0) return;
  const observer = controlPlanes(context.cluster)[0]!.name;
  emit({
    code: 'warning',
    message: `labels and taints of ${unlabelled.join(', ')} are not set: that is done through a control plane, and --limit has none`,
    hint: `run slipway apply afterwards, or --limit ${[observer, ...unlabelled].join(',')}`,
  });
}

/** Says that a plan may lack what only the API could tell. */
export function warnOfSilentApi(context: Context, { emit }: OpenCluster): void {
  if (context.restoring || !observerOf(context) || registeredNodes(context) !== undefined || nodesThatHadApi(context).length === 0) return;
  emit({
    code: 'warning',
    message: 'no API server responds: add-ons, manifests, labels and taints removed from the cluster file are not pruned',
    hint: 'when one responds again, slipway plan shows whether there are any',
  });
}

/**
 * Refuses to start what would wait in vain for hosts that are not installed, and are outside of the limit: a new etcd answers when most of its members run,
 * and a node needs a control plane. Hosts that were not read may be there. Throws FOUNDERS_LEFT_OUT (refused).
 */
export function refuseWithoutFounders(steps: readonly Step[], context: Context): void {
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
