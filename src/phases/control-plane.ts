import { API_SERVER_UNIT, kubeApiserver } from '../components/kube-apiserver.ts';
import { kubeControllerManager } from '../components/kube-controller-manager.ts';
import { kubeScheduler } from '../components/kube-scheduler.ts';
import { etcdMembers, isEtcdMember } from '../components/topology.ts';
import type { Phase } from '../engine/phase.ts';
import { waiting, type Desired } from '../engine/step.ts';
import { knownMembers } from '../view/members.ts';
import type { Context } from './context/context.ts';
import { install, type Installation } from './steps/install.ts';
import { rolledOut } from './rollout/index.ts';
import { hasUnit } from './rollout/turn.ts';
import { promotedStep } from './steps/step-ids.ts';

export const controlPlane: Phase<Context> = {
  id: 'control-plane',
  title: 'Control plane',
  summary: 'Starts the API server, the controller manager and the scheduler; running ones are updated one host at a time.',
  plan: (context) =>
    install(context, kubeApiserver, kubeControllerManager, kubeScheduler).map(oncePromoted(context)).flatMap(rolledOut(context)),
};

/**
 * An API server without a local etcd member lists all members and does not discover new ones, so it is restarted in a rolling update when
 * they change. Certificates are left to apply.
 */
export function memberLists(context: Context): Desired[] {
  return install(context, kubeApiserver)
    .filter(({ host }) => !isEtcdMember(host) && hasUnit(context, host, API_SERVER_UNIT))
    .map(({ inputs, ...rest }) => ({ ...rest, inputs: inputs.filter(countsAsRead) }))
    .map(oncePromoted(context))
    .flatMap(rolledOut(context));
}

/**
 * The files that a started unit is assumed to have read, including CAs. Its own certificates and keys are excluded: when certificates are
 * kept, the existing ones count.
 */
export const countsAsRead = ({ action }: Desired): boolean =>
  action.kind === 'file' && !('ref' in action.content && /^(certificate|key):/.test(action.content.ref));

/** A learner rejects API server requests, so an existing API server is pointed at a new member only after its promotion. */
function oncePromoted(context: Context): (installation: Installation) => Installation {
  const by = knownMembers(context)?.by;
  return (installation) => {
    const { host, component, inputs, start } = installation;
    if (by === undefined || component !== kubeApiserver || !hasUnit(context, host, API_SERVER_UNIT)) return installation;
    const after = (isEtcdMember(host) ? [host] : etcdMembers(context.cluster)).map((member) => promotedStep(by, member));
    return { ...installation, inputs: inputs.map((step) => waiting(step, { after })), start: start && waiting(start, { after }) };
  };
}
