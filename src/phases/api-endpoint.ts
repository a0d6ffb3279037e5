import { API_ENDPOINT_UNIT, apiEndpoint as component, CONFIG, ENDPOINT_HAS_READ, ENDPOINT_READS } from '../components/api-endpoint.ts';
import { kubeApiserver } from '../components/kube-apiserver.ts';
import { flanneld } from '../components/flanneld.ts';
import { controlPlanes, isEtcdMember, leasesInEtcd } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import type { Desired, StepId } from '../engine/step.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { memberLists } from './control-plane.ts';
import { install, type Installation } from './steps/install.ts';
import { ready } from './ready.ts';
import { rolledOut } from './rollout/index.ts';
import { hasGate } from './rollout/one-by-one.ts';
import { serves } from './rollout/turn.ts';
import { readyStep, reloadStep, servesStep, trustStep, unitStep } from './steps/step-ids.ts';

export const apiEndpoint: Phase<Context> = {
  id: 'api-endpoint',
  title: 'API endpoint on every node',
  summary: 'Starts the load balancer through which a node reaches all API servers.',
  plan: (context) => install(context, component).flatMap(withReload(context)),
};

/** The same, with the list of API servers on every other host that was read: one that was not gets it from the next apply. */
export const everyApiEndpoint: Phase<Context> = {
  ...apiEndpoint,
  plan(context) {
    const others = context.cluster.hosts.filter((host) => context.facts[host.name] !== undefined && !plannedHosts(context).includes(host));
    return [...apiEndpoint.plan(context), ...endpointLists(context, { hosts: others, changed: plannedHosts(context) })];
  },
};

/**
 * What names the control planes and the members of etcd on `hosts`, which are otherwise left alone; certificates and all else are the business of apply.
 * `changed`: the hosts that come or go.
 */
export function endpointLists(context: Context, { hosts, changed }: { hosts: readonly Host[]; changed: readonly Host[] }): Desired[] {
  const limited = { ...context, limit: hosts.map(({ name }) => name) };
  const lists = install(limited, component).map((installation) => ({
    ...installation,
    inputs: installation.inputs.filter(isList).map(onItsOwn),
    start: undefined,
  }));
  return [
    ...(changed.some(isEtcdMember) ? memberLists(limited).map(onItsOwn) : []),
    ...lists.flatMap(withReload(context)),
    ...(leasesInEtcd(context.cluster) ? storeLists(limited) : []),
  ];
}

/** etcd's members stand in flanneld's unit: nodes have their turns for it, and their gates, with what they have. */
function storeLists(context: Context): Desired[] {
  const stores = install(context, flanneld).map(({ inputs, ...rest }) => ({ ...rest, inputs: inputs.slice(-1) }));
  const gates = ready.plan(context).filter(({ action }) => action.kind === 'wait');
  return [...stores.flatMap(rolledOut(context)), ...gates].map(onItsOwn);
}

const isList = ({ action }: Desired): boolean => action.kind === 'file' && action.path === CONFIG;

/** Without the phases that bring what it is made of: that is on the host already. */
const onItsOwn = ({ needs = [], after = [], ...step }: Desired): Desired => ({ ...step, after: [...needs, ...after] });

/** Whether the load balancer has read its list and its certificate. */
export const ENDPOINT_PROBE = { name: 'api-endpoint', script: `{ ${ENDPOINT_HAS_READ}; } && echo read || :` };

/** The step after which an API server is there for others. */
const servesIn =
  (context: Context) =>
  (server: Host): StepId =>
    hasGate(context, server, kubeApiserver) ? servesStep(server, kubeApiserver) : readyStep(server);

/** A load balancer that runs reads its files again, once the API servers that are new in its list serve. */
function withReload(context: Context): (installation: Installation) => Desired[] {
  return (installation) => {
    const { host } = installation;
    const steps = rolledOut(context)(installation);
    const read = steps.filter(({ action }) => action.kind === 'file' && ENDPOINT_READS.includes(action.path)).map(({ id }) => id);
    // One whose certificate has ended starts anew, and reads them then.
    if (read.length === 0 || !serves(context, host, API_ENDPOINT_UNIT)) return steps;
    const reload: Desired = {
      id: reloadStep(host),
      host: host.name,
      summary: 'let the API endpoint read its files again',
      action: {
        kind: 'script',
        script: `{ ${ENDPOINT_HAS_READ}; } || systemctl reload ${API_ENDPOINT_UNIT}`,
        done: { probe: ENDPOINT_PROBE.name, lines: ['read'] },
      },
      lane: 'reloads',
      // Hosts are installed without it.
      drift: true,
      needs: read,
      after: [trustStep(host), unitStep(host, component), ...controlPlanes(context.cluster).map(servesIn(context))],
      triggeredBy: [...read, trustStep(host)],
    };
    return [...steps, reload];
  };
}
