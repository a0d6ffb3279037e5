import { HTTP_GET } from '../base/http-get.ts';
import { sh } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import {
  API_ENDPOINT_UNIT,
  apiEndpoint as component,
  CONFIG,
  ENDPOINT_HAS_READ,
  ENDPOINT_READS,
  LINGER_MINUTES,
  WATCH_SCRIPT,
  WITHDRAW_ENDPOINT,
} from '../components/api-endpoint.ts';
import { kubeApiserver } from '../components/kube-apiserver.ts';
import { flanneld } from '../components/flanneld.ts';
import { kubelet } from '../components/kubelet.ts';
import { API_PORT, controlPlanes, isEtcdMember, isNode, leasesInEtcd, nodeApiServer, noticeSeconds } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, type Desired, type StepId } from '../engine/step.ts';
import { SERVER_STATES } from '../view/endpoint-servers.ts';
import { isBare, plannedHosts, wasRead, type Context } from './context/context.ts';
import { countsAsRead, memberLists } from './control-plane.ts';
import { recordedOf } from './steps/drift.ts';
import { install, type Installation } from './steps/install.ts';
import { observerOf } from './nodes.ts';
import { ready } from './ready.ts';
import { rolledOut } from './rollout/index.ts';
import { hasGate } from './rollout/one-by-one.ts';
import { isLoaded, isStarting, nodesFirst, READYZ, serves } from './rollout/turn.ts';
import { apiStep, balancerStep, readyStep, reloadStep, servesStep, trustStep, unitStep } from './steps/step-ids.ts';

export const apiEndpoint: Phase<Context> = {
  id: 'api-endpoint',
  title: 'API endpoint on every node',
  summary:
    'Starts the load balancer through which a node reaches all API servers; or waits for the external one named in the cluster file.',
  plan: (context) =>
    context.cluster.api.endpoint === 'node-local'
      ? install(context, component).flatMap(withReload(context))
      : [...balancerGate(context), ...balancerProbes(context), ...withdrawals(context)],
};

/** Seconds beside those in which a load balancer notices an API server. */
const PATIENCE = 30;

/** No node is sent to a load balancer of the user's own before that leads to an API server: it would only be missed, minutes later. */
function balancerGate(context: Context): Desired[] {
  const observer = observerOf(context);
  if (observer === undefined || nodesFirst(context)) return [];
  const url = nodeApiServer(context.cluster);
  const advice =
    'the load balancer is to pass TCP on to port 6443 of the control planes, which answer 401 to a health check without a certificate';
  return [
    {
      id: balancerStep(observer),
      host: observer.name,
      summary: `wait until the load balancer at ${url} leads to an API server`,
      action: {
        kind: 'wait',
        condition: READYZ + sh` --server=${url} || { echo ${advice}; exit 1; }`,
        timeoutSeconds: noticeSeconds(context.cluster) + PATIENCE,
      },
      lane: 'reloads',
      after: [apiStep(observer), ...controlPlanes(context.cluster).map((server) => servesStep(server, kubeApiserver))],
      onlyIfAny: plannedHosts(context).map((host) => unitStep(host, kubelet)),
    },
  ];
}

/** A load balancer that serves the observer may still be out of reach for a node. An API server answers plain HTTP with 400, which needs no certificate. */
function balancerProbes(context: Context): Desired[] {
  const observer = observerOf(context);
  const { endpoint } = context.cluster.api;
  if (observer === undefined || endpoint === 'node-local' || nodesFirst(context)) return [];
  const advice = 'check that the load balancer accepts connections from this node, and that the node resolves its name';
  return plannedHosts(context)
    .filter((host) => isNode(host) && host !== observer)
    .map((host) => ({
      id: balancerStep(host),
      host: host.name,
      summary: `wait until the load balancer at ${nodeApiServer(context.cluster)} responds to this node`,
      action: {
        kind: 'wait',
        condition: HTTP_GET + sh`s_get ${endpoint.host} ${endpoint.port} /readyz || { echo ${advice}; exit 1; }`,
        timeoutSeconds: PATIENCE,
      },
      lane: 'reloads',
      needs: [balancerStep(observer)],
      onlyIfAny: [unitStep(host, kubelet)],
    }));
}

/** Nobody would renew its certificate any more. */
const withdrawals = (context: Context): Desired[] =>
  plannedHosts(context)
    .filter((host) => isLoaded(context, host, API_ENDPOINT_UNIT))
    .map((host) => ({
      id: stepId(host.name, component.name, 'withdraw'),
      host: host.name,
      summary: 'remove the local load balancer',
      action: { kind: 'script', script: WITHDRAW_ENDPOINT },
      undoes: recordedOf(context, host, component),
      lane: 'reloads',
      // Gates ask the API servers with its certificate.
      after: [readyStep(host), servesStep(host, kubeApiserver)],
    }));

/** The same, with the list of API servers on every other host that was read: one that was not gets it from the next apply. */
export const everyApiEndpoint: Phase<Context> = {
  ...apiEndpoint,
  plan(context) {
    const others = context.cluster.hosts.filter((host) => wasRead(context, host) && !plannedHosts(context).includes(host));
    return [...apiEndpoint.plan(context), ...endpointLists(context, { hosts: others, changed: plannedHosts(context) })];
  },
};

/**
 * What names the control planes and the members of etcd on `hosts`, which are otherwise left alone; certificates and all else are the business of apply.
 * `changed`: the hosts that come or go.
 */
export function endpointLists(context: Context, { hosts, changed }: { hosts: readonly Host[]; changed: readonly Host[] }): Desired[] {
  // One that has nothing yet gets its lists with everything else.
  const installed = hosts.filter((host) => !isBare(context, host));
  const limited = { ...context, limit: installed.map(({ name }) => name), keepsCertificates: true };
  const lists = install(limited, component).map((installation) => ({
    ...installation,
    inputs: installation.inputs.filter(isList).map(onItsOwn),
    start: undefined,
  }));
  return [
    ...(changed.some(isEtcdMember) ? memberLists(limited).map(onItsOwn) : []),
    ...lists.flatMap(withReload(context)),
    ...(changed.some(isEtcdMember) && leasesInEtcd(context.cluster) ? storeLists(limited) : []),
  ];
}

/** etcd's members stand in flanneld's unit: nodes have their turns for it, and their gates, with what they have. */
function storeLists(context: Context): Desired[] {
  const stores = install(context, flanneld).map(({ inputs, ...rest }) => ({ ...rest, inputs: inputs.filter(countsAsRead) }));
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

const WATCH_UNIT = 'api-endpoint-watch.service';
const WATCH = `s_server_states() { ${SERVER_STATES}; }
${scriptOf('phases/former-workers', { UNIT: API_ENDPOINT_UNIT, PORT: API_PORT, LINGERS: 60 * LINGER_MINUTES })}`;

/** The watch comes first: a run that is ended between the two does both again. It ends by itself, or with the load balancer. */
const RELOAD = sh`systemctl stop ${WATCH_UNIT} 2>/dev/null || :
printf %s ${WATCH} >${WATCH_SCRIPT}
systemd-run --quiet --collect --unit=${WATCH_UNIT} --property=BindsTo=${API_ENDPOINT_UNIT} /bin/sh ${WATCH_SCRIPT}
systemctl reload ${API_ENDPOINT_UNIT}`;

/** One that is starting may have read its files already, and takes no order to reload yet. One that does not come up reads them at its next try. */
const STARTED = sh`systemctl start ${API_ENDPOINT_UNIT} || exit 0\n`;

/** A load balancer that runs, or is about to, reads its files again, once the API servers that are new in its list serve. */
function withReload(context: Context): (installation: Installation) => Desired[] {
  return (installation) => {
    const { host } = installation;
    const steps = rolledOut(context)(installation);
    const read = steps.filter(({ action }) => action.kind === 'file' && ENDPOINT_READS.includes(action.path)).map(({ id }) => id);
    const runs = serves(context, host, API_ENDPOINT_UNIT);
    // One that is stopped, or whose certificate has ended, starts anew, and reads them then.
    if (read.length === 0 || !(runs || isStarting(context, host, API_ENDPOINT_UNIT))) return steps;
    const reload: Desired = {
      id: reloadStep(host),
      host: host.name,
      summary: 'reload the API endpoint',
      action: {
        kind: 'script',
        script: `${runs ? '' : STARTED}{ ${ENDPOINT_HAS_READ}; } || {\n${RELOAD}\n}`,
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
