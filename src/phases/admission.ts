import { sh } from '../base/quote.ts';
import { ADMITTED, forwarding as component, FORWARDING_UNIT, keepsOut, LET_IN } from '../components/forwarding.ts';
import { isServer } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { waiting, type Desired } from '../engine/step.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { serves } from './rollout/turn.ts';
import { installOn } from './steps/install.ts';
import { admissionStep } from './steps/step-ids.ts';

export const admission: Phase<Context> = {
  id: 'admission',
  title: 'Admission',
  summary: 'Tells the firewalls of hosts that are in the cluster whom they let in, before somebody new knocks.',
  plan: (context) => admissions(context, plannedHosts(context)),
};

/** The same on every other host that was read, when somebody joins who is not let in by his network: a server, or a worker from elsewhere. */
export const everyAdmission: Phase<Context> = {
  ...admission,
  plan(context) {
    if (!plannedHosts(context).some(isServer) && !isFromElsewhere(context)) return admission.plan(context);
    const read = context.cluster.hosts.filter(({ name }) => context.facts[name] !== undefined);
    // The observer last: a run that goes on after this one sees by it whether all were told.
    const after = read.filter(({ name }) => name !== context.observer).map(admissionStep);
    return admissions(context, read).map((step) => (step.host === context.observer ? waiting(step, { after }) : step));
  },
};

/** Whether one of the hosts that join is in no network that the observer admits. */
export function isFromElsewhere(context: Context): boolean {
  const facts = context.observer === undefined ? undefined : context.facts[context.observer];
  return (
    facts !== undefined && plannedHosts(context).some((host) => host.privateAddress !== undefined && keepsOut(facts, host.privateAddress))
  );
}

export function admissions(context: Context, hosts: readonly Host[]): Desired[] {
  const ready = hosts.filter((host) => letsIn(context, host));
  return ready
    .flatMap((host) => installOn(context, host, component))
    .flatMap(({ host, inputs }) => {
      const lists = inputs.filter(isAdmission);
      const ids = lists.map(({ id }) => id);
      return [
        ...lists,
        {
          id: admissionStep(host),
          host: host.name,
          summary: 'let the firewall know whom it lets in',
          action: { kind: 'script', script: sh`sh ${LET_IN}` },
          needs: ids,
          onlyIfAny: ids,
        },
      ];
    });
}

/** Whether a host has rules of ours. One that has none yet, or has lost them, gets them with everything else. */
export const letsIn = (context: Context, host: Host): boolean =>
  serves(context, host, FORWARDING_UNIT) && stateOf(context, host).files[LET_IN] !== undefined;

export const isAdmission = ({ action }: Desired): boolean => action.kind === 'file' && ADMITTED.includes(action.path);
