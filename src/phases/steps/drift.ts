import { SlipwayError } from '../../base/errors.ts';
import { list } from '../../base/words.ts';
import type { Component } from '../../components/component.ts';
import { etcd } from '../../components/etcd.ts';
import { components } from '../../components/index.ts';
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

/** What a host has for its own sake, whatever the cluster file says: it was as wanted already, or somebody changed it. */
const lasting: readonly Step['action']['kind'][] = ['directory', 'user', 'sysctl'];

/**
 * Tells drift from pending changes. Drift is what an earlier run brought a host to, is still wanted, and is not so any more; and everything on a
 * host that lost all of it, though the cluster has its node. What the cluster file wants otherwise since, and what an installation has not got to
 * yet, is for apply.
 */
export function isDrift(context: Context): (step: Desired) => boolean {
  const lost = new Set(reinstalledHosts(context).map(({ name }) => name));
  return (step) => {
    if (lost.has(step.host)) return true;
    const recorded = context.states[step.host]?.recorded ?? {};
    const whole = [kubelet, etcd].some((component) => unitStep({ name: step.host }, component) in recorded);
    if (!whole || step.undoes) return false;
    if (step.drift !== undefined) return step.drift;
    return step.id in recorded ? isAsRecorded(context, step) : lasting.includes(step.action.kind) && !isForWhatIsNew(context, step);
  };
}

/** Whether its host was last brought to what a step wants now. Records of versions before 0.1.0 are of the whole action. */
export function isAsRecorded({ states }: Context, step: Desired): boolean {
  const recorded = states[step.host]?.recorded[step.id];
  return recorded !== undefined && (recorded === wantedDigest(step) || recorded === wantedDigest({ action: step.action }));
}

/** Whether a step was done once, and wants something else since. */
export const isPending = (context: Context, step: Desired): boolean =>
  context.states[step.host]?.recorded[step.id] !== undefined && !isAsRecorded(context, step);

/** It comes with a component that the host never had, or is a directory for files that were never written. */
function isForWhatIsNew(context: Context, { id, host: name, action }: Desired): boolean {
  const host = context.cluster.hosts.find((one) => one.name === name)!;
  const areNew = (steps: readonly Desired[]): boolean =>
    steps.length > 0 && !steps.some((step) => step.id in stateOf(context, host).recorded);
  const installations = installOn(context, host, ...components);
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

/** Hosts that have nothing of ours any more, though the cluster knows their nodes. */
function reinstalledHosts(context: Context): Host[] {
  const nodes = registeredNodes(context);
  return plannedHosts(context).filter((host) => isNode(host) && nodes?.has(host.name) && isBare(context, host));
}

/** A member of etcd that lost its disk is not mended in place: its name still stands for data that is gone. Throws MEMBER_LOST (refused). */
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

/** Without an API nothing tells a host that was installed anew from one that is yet to come, and nodes have nobody to register with. Throws NO_CONTROL_PLANE (refused). */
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
