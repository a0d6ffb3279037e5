import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { waiting, type StepId } from '../../engine/step.ts';
import { knownMembers, peerUrl, type KnownMembers, type Member } from '../../view/members.ts';
import { oncePerContext, plannedHosts, wasRead, type Context } from '../context/context.ts';
import { observerOf } from '../observer.ts';
import type { DrainOptions } from '../steps/drain.ts';
import { removalStep, type RemovalPart } from '../steps/step-ids.ts';

export interface Removal extends DrainOptions {
  /** The hosts are permanently gone, so nothing runs on them. */
  dead: boolean;
}

/** The id of a step that the observer runs for a departing host. Steps that are already done are not planned. */
export const stepOf = (context: Context, what: RemovalPart, host: Host): StepId => removalStep(observerOf(context)!, what, host);

export function staying(context: Context): Host[] {
  const leaving = new Set(plannedHosts(context));
  return context.cluster.hosts.filter((host) => !leaving.has(host));
}

/** The context with only the remaining hosts. */
export const afterwards = (context: Context): Context => ({ ...context, cluster: { ...context.cluster, hosts: staying(context) } });
export const reached = (context: Context): Host[] => staying(context).filter((host) => wasRead(context, host));

/** The etcd members as listed by a remaining control plane, since one of those performs the removal. */
export const listedMembers = oncePerContext((context): KnownMembers | undefined => knownMembers(afterwards(context)));

/** The host's etcd member, regardless of its roles in the cluster file. A member that has never started has no name yet. */
export const memberOf = (context: Context, host: Host): Member | undefined =>
  listedMembers(context)?.members.find((one) => one.name === host.name || (one.name === '' && isAt(host, one)));

const isAt = (host: Host, member: Member): boolean => host.privateAddress !== undefined && member.peerUrl === peerUrl(host);

/** Runs a reset phase after the host has been drained and removed from etcd. */
export function afterLeaving(phase: Phase<Context>): Phase<Context> {
  return afterSteps(phase, (context, host) => [stepOf(context, 'drain', host), stepOf(context, 'leave-etcd', host)]);
}

/** Like `afterLeaving`, but also waits until the host's Node is deleted. */
export function afterNodeDeletion(phase: Phase<Context>): Phase<Context> {
  return afterSteps(afterLeaving(phase), (context, host) => [stepOf(context, 'node', host)]);
}

function afterSteps(phase: Phase<Context>, steps: (context: Context, host: Host) => StepId[]): Phase<Context> {
  return {
    ...phase,
    plan: (context) =>
      phase.plan(context).map((step) => {
        const host = context.cluster.hosts.find(({ name }) => name === step.host)!;
        return waiting(step, { after: steps(context, host) });
      }),
  };
}
