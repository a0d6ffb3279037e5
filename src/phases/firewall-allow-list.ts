import { sh } from '../base/quote.ts';
import { etcd } from '../components/etcd.ts';
import {
  ADMITTED,
  forwarding as component,
  FORWARDING_UNIT,
  forwardingPackages,
  hasFirewall,
  firewallBlocks,
  APPLY_FIREWALL_RULES,
} from '../components/forwarding.ts';
import { podNetworkOf } from '../components/provider.ts';
import { isServer } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { waiting, type Desired } from '../engine/step.ts';
import { plannedHosts, stateOf, wasRead, type Context } from './context/context.ts';
import { packageSteps } from './deliver-artifacts.ts';
import { serves } from './rollout/turn.ts';
import { installOn, type Installation } from './steps/install.ts';
import { allowListStep, unitStep } from './steps/step-ids.ts';

export const admission: Phase<Context> = {
  id: 'admission',
  title: 'Firewall allow-lists',
  summary: 'Updates the firewall allow-lists of the hosts before a new host connects.',
  plan: (context) => [...firstAllowLists(context), ...allowListSteps(context, plannedHosts(context))],
};

/**
 * Like `admission`, but also updates every other host that was read, if a joining host is not covered by the allowed networks: a server, or
 * a worker on another network.
 */
export const allowListEverywhere: Phase<Context> = {
  ...admission,
  plan(context) {
    const hasServer = plannedHosts(context).some(isServer);
    if (!hasServer && !isOutsideAllowList(context)) return admission.plan(context);
    const read = context.cluster.hosts.filter((host) => wasRead(context, host));
    // For a worker, update the observer last, so that a resumed run can infer from it whether all hosts were updated.
    const after = hasServer ? [] : read.filter(({ name }) => name !== context.observer).map(allowListStep);
    const others = allowListSteps(context, read).map((step) => (step.host === context.observer ? waiting(step, { after }) : step));
    return [...firstAllowLists(context), ...others];
  },
};

/** Whether a joining host is outside all networks that the observer's firewall allows. */
export function isOutsideAllowList(context: Context): boolean {
  const facts = context.observer === undefined ? undefined : context.facts[context.observer];
  if (facts === undefined) return false;
  return plannedHosts(context)
    .flatMap((host) => [host.privateAddress, podNetworkOf(context).overlaySource?.(context.cluster, host, context.facts[host.name])])
    .some((address) => address !== undefined && firewallBlocks(facts, address));
}

/**
 * Updates the hosts that have Slipway's firewall rules. A host outside the plan is updated even if its unit is down, because no other step
 * would update it.
 */
export function allowListSteps(context: Context, hosts: readonly Host[]): Desired[] {
  return hosts
    .filter((host) => (plannedHosts(context).includes(host) ? letsIn(context, host) : hasScript(context, host)))
    .flatMap((host) => installOn(context, host, component))
    .flatMap(({ host, inputs }) => {
      const lists = inputs.filter(isList);
      return [...lists, { ...letIn(host, lists), onlyIfAny: lists.map(({ id }) => id) }];
    });
}

/**
 * Opens the firewall on new hosts early. Their unit starts only once the API responds, which requires the etcd members to reach each other.
 */
function firstAllowLists(context: Context): Desired[] {
  return plannedHosts(context)
    .filter((host) => isClosed(context, host))
    .flatMap((host) => installOn(context, host, component))
    .flatMap(({ host, inputs }) => [
      ...inputs,
      {
        ...letIn(host, inputs),
        after: packageSteps(host, { packages: forwardingPackages }),
        // A restore starts only etcd.
        onlyIfAny: [unitStep(host, component), unitStep(host, etcd)],
      },
    ]);
}

function letIn(host: Host, inputs: readonly Desired[]): Desired {
  return {
    id: allowListStep(host),
    host: host.name,
    summary: 'update the firewall’s allowed sources',
    action: { kind: 'script', script: sh`sh ${APPLY_FIREWALL_RULES}` },
    needs: inputs.map(({ id }) => id),
  };
}

/** The part of the component's installation that remains after this phase. */
export function afterAllowList(context: Context, installation: Installation): Installation {
  const { host, inputs } = installation;
  if (isClosed(context, host)) return { ...installation, inputs: [] };
  return letsIn(context, host) ? { ...installation, inputs: inputs.filter((step) => !isList(step)) } : installation;
}

/** Whether Slipway's firewall rules are active on the host. */
const letsIn = (context: Context, host: Host): boolean => serves(context, host, FORWARDING_UNIT) && hasScript(context, host);

const hasScript = (context: Context, host: Host): boolean => stateOf(context, host).files[APPLY_FIREWALL_RULES] !== undefined;

/** Whether the host has a firewall, but no running unit that maintains Slipway's rules in it. */
const isClosed = (context: Context, host: Host): boolean =>
  hasFirewall(context.facts[host.name]!) && !serves(context, host, FORWARDING_UNIT);

const isList = ({ action }: Desired): boolean => action.kind === 'file' && ADMITTED.includes(action.path);
