import { SlipwayError } from '../../base/errors.ts';
import { list } from '../../base/words.ts';
import type { Component } from '../../components/component.ts';
import { etcd } from '../../components/etcd.ts';
import { componentsOf } from '../../components/index.ts';
import { kubelet } from '../../components/kubelet.ts';
import { controlPlanes, isEtcdMember, isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { wantedDigest } from '../../engine/plan.ts';
import type { Desired, Step, StepId } from '../../engine/step.ts';
import { isBare, plannedHosts, stateOf, type Context } from '../context/context.ts';
import { etcdHasData } from '../../view/members.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { installOn, stepsOf } from './install.ts';
import { unitStep } from './step-ids.ts';

/** The kinds of action that do not depend on the cluster file. Without a record, they were already satisfied, so a difference is drift. */
const lasting: readonly Step['action']['kind'][] = ['directory', 'user', 'sysctl'];

/**
 * Distinguishes drift from pending changes. Drift is state that an earlier run applied, is still desired, and no longer holds. It also
 * includes everything on a wiped host whose Node still exists. Later cluster file changes and the rest of an unfinished installation are
 * left to apply.
 */
export function isDrift(context: Context): (step: Desired) => boolean {
  const lost = new Set(reinstalledHosts(context).map(({ name }) => name));
  return (step) => {
    if (lost.has(step.host)) return true;
    const recorded = context.states[step.host]?.recorded ?? {};
    const whole = [kubelet, etcd].some((component) => unitStep({ name: step.host }, component) in recorded);
    if (!whole || step.undoes) return false;
    if (step.drift !== undefined) return step.drift;
    return step.id in recorded ? isAsRecorded(context, step) : lasting.includes(step.action.kind) && !isForNewComponent(context, step);
  };
}

/** Whether the host's record matches what the step wants now. Releases before 0.1.0 recorded a digest of the whole action. */
export function isAsRecorded({ states }: Context, step: Desired): boolean {
  const recorded = states[step.host]?.recorded[step.id];
  return recorded !== undefined && (recorded === wantedDigest(step) || recorded === wantedDigest({ action: step.action }));
}

/** Whether a step was applied before, and its desired state has changed since. */
export const isPending = (context: Context, step: Desired): boolean =>
  context.states[step.host]?.recorded[step.id] !== undefined && !isAsRecorded(context, step);

/** Whether the step belongs to a component that the host never had, or creates a directory for files that were never written. */
function isForNewComponent(context: Context, { id, host: name, action }: Desired): boolean {
  const host = context.cluster.hosts.find((one) => one.name === name)!;
  const areNew = (steps: readonly Desired[]): boolean =>
    steps.length > 0 && !steps.some((step) => step.id in stateOf(context, host).recorded);
  const installations = installOn(context, host, ...componentsOf(context));
  const isWithin = ({ action: other }: Desired): boolean =>
    action.kind === 'directory' && other.kind === 'file' && other.path.startsWith(`${action.path}/`);
  return (
    areNew(stepsOf(installations.filter(({ inputs }) => inputs.some((step) => step.id === id)))) ||
    areNew(stepsOf(installations).filter(isWithin))
  );
}

/** The steps of a component that were done on a host. */
export const recordedOf = (context: Context, host: Host, component: Component): StepId[] =>
  (Object.keys(stateOf(context, host).recorded) as StepId[]).filter((id) => id.startsWith(`${host.name}/${component.name}/`));

/** Hosts that have no Slipway installation any more, although their Nodes still exist. */
function reinstalledHosts(context: Context): Host[] {
  const nodes = registeredNodes(context);
  return plannedHosts(context).filter((host) => isNode(host) && nodes?.has(host.name) && isBare(context, host));
}

/** An etcd member that lost its disk cannot be repaired in place, because etcd still expects its data. Throws MEMBER_LOST (refused). */
export function refuseLostMembers(context: Context): void {
  const lost = reinstalledHosts(context).find(isEtcdMember);
  if (lost)
    throw new SlipwayError(`${lost.name} was reinstalled, but etcd still expects its previous data`, {
      code: 'MEMBER_LOST',
      category: 'refused',
      where: { host: lost.name },
      hint: `slipway remove ${lost.name} --dead, add it to the cluster file again, then slipway join ${lost.name}`,
    });
}

/**
 * Without an API, a reinstalled host cannot be distinguished from a new one, and nodes cannot register. Throws NO_CONTROL_PLANE (refused).
 */
export function refuseLostControlPlanes(context: Context): void {
  const planes = controlPlanes(context.cluster);
  if (!planes.every((host) => isBare(context, host)) || !etcdHasData(context)) return;
  throw new SlipwayError(`no control plane is installed: there is nothing of the cluster on ${list(planes.map(({ name }) => name))}`, {
    code: 'NO_CONTROL_PLANE',
    category: 'refused',
    where: { host: planes[0]!.name },
    hint: 'etcd has its data: slipway apply installs what is missing',
  });
}
