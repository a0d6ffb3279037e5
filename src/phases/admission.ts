import { sh } from '../base/quote.ts';
import { etcd } from '../components/etcd.ts';
import {
  ADMITTED,
  forwarding as component,
  FORWARDING_UNIT,
  forwardingPackages,
  hasFirewall,
  keepsOut,
  LET_IN,
  overlaySource,
} from '../components/forwarding.ts';
import { isServer } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { waiting, type Desired } from '../engine/step.ts';
import { plannedHosts, stateOf, wasRead, type Context } from './context/context.ts';
import { packageSteps } from './deliver-artifacts.ts';
import { serves } from './rollout/turn.ts';
import { installOn, type Installation } from './steps/install.ts';
import { admissionStep, unitStep } from './steps/step-ids.ts';

export const admission: Phase<Context> = {
  id: 'admission',
  title: 'Firewall allow-lists',
  summary: 'Updates the firewall allow-lists of the hosts before a new host connects.',
  plan: (context) => [...firstAdmissions(context), ...admissions(context, plannedHosts(context))],
};

/** The same on every other host that was read, when somebody joins who is not let in by his network: a server, or a worker from elsewhere. */
export const everyAdmission: Phase<Context> = {
  ...admission,
  plan(context) {
    const hasServer = plannedHosts(context).some(isServer);
    if (!hasServer && !isFromElsewhere(context)) return admission.plan(context);
    const read = context.cluster.hosts.filter((host) => wasRead(context, host));
    // For a worker the observer last: a run that goes on after this one sees by it whether all were told.
    const after = hasServer ? [] : read.filter(({ name }) => name !== context.observer).map(admissionStep);
    const others = admissions(context, read).map((step) => (step.host === context.observer ? waiting(step, { after }) : step));
    return [...firstAdmissions(context), ...others];
  },
};

/** Whether one of the hosts that join is in no network that the observer admits. */
export function isFromElsewhere(context: Context): boolean {
  const facts = context.observer === undefined ? undefined : context.facts[context.observer];
  if (facts === undefined) return false;
  return plannedHosts(context)
    .flatMap((host) => [host.privateAddress, overlaySource(context.cluster, host, context.facts[host.name])])
    .some((address) => address !== undefined && keepsOut(facts, address));
}

/** Of hosts that have rules of ours. One that is not planned for is told also where its unit is down: nothing else would tell it. */
export function admissions(context: Context, hosts: readonly Host[]): Desired[] {
  return hosts
    .filter((host) => (plannedHosts(context).includes(host) ? letsIn(context, host) : hasScript(context, host)))
    .flatMap((host) => installOn(context, host, component))
    .flatMap(({ host, inputs }) => {
      const lists = inputs.filter(isList);
      return [...lists, { ...letIn(host, lists), onlyIfAny: lists.map(({ id }) => id) }];
    });
}

/** The unit of a new host starts when the API answers, which behind a firewall it would never do: members of etcd must reach each other for it. */
function firstAdmissions(context: Context): Desired[] {
  return plannedHosts(context)
    .filter((host) => isClosed(context, host))
    .flatMap((host) => installOn(context, host, component))
    .flatMap(({ host, inputs }) => [
      ...inputs,
      {
        ...letIn(host, inputs),
        after: packageSteps(host, { packages: forwardingPackages }),
        // A restore starts etcd alone.
        onlyIfAny: [unitStep(host, component), unitStep(host, etcd)],
      },
    ]);
}

function letIn(host: Host, inputs: readonly Desired[]): Desired {
  return {
    id: admissionStep(host),
    host: host.name,
    summary: 'update the firewall’s allowed sources',
    action: { kind: 'script', script: sh`sh ${LET_IN}` },
    needs: inputs.map(({ id }) => id),
  };
}

/** What is left to do of an installation of the component after this phase. */
export function afterAdmission(context: Context, installation: Installation): Installation {
  const { host, inputs } = installation;
  if (isClosed(context, host)) return { ...installation, inputs: [] };
  return letsIn(context, host) ? { ...installation, inputs: inputs.filter((step) => !isList(step)) } : installation;
}

/** Whether a host has rules of ours. */
const letsIn = (context: Context, host: Host): boolean => serves(context, host, FORWARDING_UNIT) && hasScript(context, host);

const hasScript = (context: Context, host: Host): boolean => stateOf(context, host).files[LET_IN] !== undefined;

/** Whether it has a firewall, and nothing that keeps rules of ours in it. */
const isClosed = (context: Context, host: Host): boolean =>
  hasFirewall(context.facts[host.name]!) && !serves(context, host, FORWARDING_UNIT);

const isList = ({ action }: Desired): boolean => action.kind === 'file' && ADMITTED.includes(action.path);
