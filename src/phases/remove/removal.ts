import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { waiting, type StepId } from '../../engine/step.ts';
import { knownMembers, peerUrl, type KnownMembers, type Member } from '../../view/members.ts';
import { oncePerContext, plannedHosts, wasRead, type Context } from '../context/context.ts';
import { observerOf } from '../nodes.ts';
import { removalStep, type RemovalPart } from '../steps/step-ids.ts';

export interface Removal {
  /** The hosts are gone for ever: nothing is done on them. */
  dead: boolean;
  /** Pods without a controller are deleted too, and disruption budgets are not asked. */
  force: boolean;
  /** How long pods may take to leave, in seconds. */
  timeout: number;
}

/** What the observer does for a host that leaves; nothing is planned of it that is done already. */
export const stepOf = (context: Context, what: RemovalPart, host: Host): StepId => removalStep(observerOf(context)!, what, host);

export function staying(context: Context): Host[] {
  const leaving = new Set(plannedHosts(context));
  return context.cluster.hosts.filter((host) => !leaving.has(host));
}

/** The same with the cluster that is left. */
export const afterwards = (context: Context): Context => ({ ...context, cluster: { ...context.cluster, hosts: staying(context) } });
export const reached = (context: Context): Host[] => staying(context).filter((host) => wasRead(context, host));

/** The members of etcd as a control plane that stays lists them: it is one of those that takes a member out. */
export const listedMembers = oncePerContext((context): KnownMembers | undefined => knownMembers(afterwards(context)));

/** What a host is to etcd, whatever roles its line has. One that has never started has no name yet. */
export const memberOf = (context: Context, host: Host): Member | undefined =>
  listedMembers(context)?.members.find((one) => one.name === host.name || (one.name === '' && isAt(host, one)));

const isAt = (host: Host, member: Member): boolean => host.privateAddress !== undefined && member.peerUrl === peerUrl(host);

/** A phase of reset, once the cluster needs the host no more. */
export function onceLeft(phase: Phase<Context>): Phase<Context> {
  return afterSteps(phase, (context, host) => [stepOf(context, 'drain', host), stepOf(context, 'leave-etcd', host)]);
}

/** A phase of reset, once the cluster knows nothing of the host any more either. */
export function onceForgotten(phase: Phase<Context>): Phase<Context> {
  return afterSteps(onceLeft(phase), (context, host) => [stepOf(context, 'node', host)]);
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
