import { SlipwayError } from '../../../base/errors.ts';
import { several } from '../../../base/words.ts';
import { controlPlanes, isNode } from '../../../components/topology.ts';
import type { Host } from '../../../config/cluster.ts';
import type { Node } from '../../../view/nodes.ts';
import { runningOn } from '../../../view/running.ts';
import { plannedHosts, type Context } from '../../../phases/context/context.ts';
import { isRestore } from '../../../phases/context/intent.ts';
import { nodeOf } from '../../../phases/context/known-nodes.ts';
import { FLANNELD_UNIT } from './flanneld.ts';

const ANNOTATIONS = 'flannel.alpha.coreos.com';

/** The backend udp leaves its type empty (flannel 0.28, pkg/backend/udp). */
function announcedBackend(node: Node | undefined): string | undefined {
  const type = node?.annotations[`${ANNOTATIONS}/backend-type`];
  return type === '' ? 'udp' : /^[\w-]{1,20}$/.exec(type ?? '')?.[0];
}

/** Whether no flanneld has published its lease on this Node since it was registered. */
export const isUnleased = ({ annotations }: Node): boolean =>
  Object.keys(annotations).length > 0 && !annotations[`${ANNOTATIONS}/public-ip`];

/** The backend that a host's flanneld runs, from its Node; from its file if the API does not respond or the leases are in etcd. */
export const backendOf = (context: Context, host: Host): string | undefined =>
  announcedBackend(nodeOf(context, host)) ??
  (context.states[host.name]?.units[FLANNELD_UNIT]?.active === 'active' ? runningOn(context, host.name).backend : undefined);

/** Whether the host's flanneld runs a different backend than the cluster file specifies. */
export function hasOtherBackend(context: Context, host: Host): boolean {
  const { backend } = context.cluster.network.flannel;
  return (backendOf(context, host) ?? backend) !== backend;
}

/**
 * If nodes disagree on the backend, no running value is retained, and the control planes would get files and rules for a
 * backend that they do not run.
 */
export function unsettledBackend(context: Context): SlipwayError[] {
  const { backend } = context.cluster.network.flannel;
  const [running, ...others] = new Set(controlPlanes(context.cluster).flatMap((host) => backendOf(context, host) ?? []));
  if (running === undefined || running === backend || others.length > 0) return [];
  return [
    new SlipwayError(`network.flannel.backend is ${backend}, the control planes have ${running}, and not all nodes agree`, {
      code: 'BACKEND_SPLIT',
      category: 'refused',
      hint: `write ${running} again, or bring all nodes to ${backend} first: slipway apply --accept-outage`,
    }),
  ];
}

/** Nodes ignore leases of a different backend, so no pod traffic passes between updated nodes and the others. */
export function backendChanges(context: Context): SlipwayError[] {
  const { cluster } = context;
  const { backend } = cluster.network.flannel;
  const changing = cluster.hosts.filter((host) => hasOtherBackend(context, host)).map(({ name }) => name);
  if (changing.length === 0) return [];
  const planned = plannedHosts(context);
  const left = cluster.hosts.filter((host) => isNode(host) && !planned.includes(host)).map(({ name }) => name);
  const what = `network.flannel.backend is ${backend}, and ${several(changing)} ${changing.length === 1 ? 'has' : 'have'} another one`;
  if (left.length > 0)
    return [
      new SlipwayError(`${what}; without ${several(left)} the pod network would be cut in two`, {
        code: 'BACKEND_SPLIT',
        category: 'refused',
        hint: 'all nodes change to another backend together: run it without --limit, when all of them can be reached',
      }),
    ];
  // A restore is an outage anyway.
  if (context.outageAccepted || isRestore(context)) return [];
  return [
    new SlipwayError(`${what}: while they change, pods on different nodes do not reach each other`, {
      code: 'OUTAGE_NOT_ACCEPTED',
      category: 'refused',
      hint: 'all nodes change at once, in some seconds; to accept the outage: slipway apply --accept-outage',
    }),
  ];
}
