import { sh } from '../../../base/quote.ts';
import { scriptOf } from '../../../base/scripts.ts';
import { API_ENDPOINT_UNIT } from '../../../components/api-endpoint.ts';
import { kubeApiserver } from '../../../components/kube-apiserver.ts';
import { API_PORT, controlPlanes } from '../../../components/topology.ts';
import type { Host } from '../../../config/cluster.ts';
import { stepId, type Desired, type StepId } from '../../../engine/step.ts';
import { standalone } from '../../../phases/api-endpoint.ts';
import { plannedHosts, type Context } from '../../../phases/context/context.ts';
import { recordedOf } from '../../../phases/steps/drift.ts';
import { install, installOn, type Installation } from '../../../phases/steps/install.ts';
import { rolledOut } from '../../../phases/rollout/index.ts';
import { hasGate } from '../../../phases/rollout/one-by-one.ts';
import { isLoaded, isStarting, serves } from '../../../phases/rollout/turn.ts';
import { readyStep, reloadStep, healthyStep, trustStep, unitStep } from '../../../phases/steps/step-ids.ts';
import {
  apiEndpoint as component,
  CONFIG,
  ENDPOINT_HAS_READ,
  ENDPOINT_READS,
  LINGER_MINUTES,
  WATCH_SCRIPT,
  REMOVE_ENDPOINT,
} from './haproxy.ts';
import { SERVER_STATES } from './server-states.ts';

export const installEndpoint = (context: Context): Desired[] => install(context, component).flatMap(withReload(context));

const isServerList = ({ action }: Desired): boolean => action.kind === 'file' && action.path === CONFIG;

export const serverListStep = (context: Context, host: Host): Desired | undefined =>
  installOn(context, host, component)[0]?.inputs.find(isServerList);

export const updateServers = (context: Context, run: Context): Desired[] =>
  install(context, component)
    .map((installation) => ({ ...installation, inputs: installation.inputs.filter(isServerList).map(standalone), start: undefined }))
    .flatMap(withReload(run));

/** An unused load balancer must be removed, because its certificate would no longer be renewed. */
export const uninstallEndpoint = (context: Context): Desired[] =>
  plannedHosts(context)
    .filter((host) => isLoaded(context, host, API_ENDPOINT_UNIT))
    .map((host) => ({
      id: stepId(host.name, component.name, 'withdraw'),
      host: host.name,
      summary: 'remove the local load balancer',
      action: { kind: 'script', script: REMOVE_ENDPOINT },
      undoes: recordedOf(context, host, component),
      lane: 'reloads',
      // Health gates use its certificate to query the API servers.
      after: [readyStep(host), healthyStep(host, kubeApiserver)],
    }));

/** Whether the load balancer has loaded its current server list and certificate. */
export const ENDPOINT_PROBE = { name: 'api-endpoint', script: `{ ${ENDPOINT_HAS_READ}; } && echo read || :` };

/** The step after which an API server accepts clients. */
const servesIn =
  (context: Context) =>
  (server: Host): StepId =>
    hasGate(context, server, kubeApiserver) ? healthyStep(server, kubeApiserver) : readyStep(server);

const WATCH_UNIT = 'api-endpoint-watch.service';
const WATCH = `s_server_states() { ${SERVER_STATES}; }
${scriptOf('phases/former-workers', { UNIT: API_ENDPOINT_UNIT, PORT: API_PORT, LINGERS: 60 * LINGER_MINUTES })}`;

/**
 * The watcher starts before the reload, so that a run interrupted between the two repeats both. It exits when it is done,
 * or with the load balancer.
 */
const RELOAD = sh`systemctl stop ${WATCH_UNIT} 2>/dev/null || :
printf %s ${WATCH} >${WATCH_SCRIPT}
systemd-run --quiet --collect --unit=${WATCH_UNIT} --property=BindsTo=${API_ENDPOINT_UNIT} /bin/sh ${WATCH_SCRIPT}
systemctl reload ${API_ENDPOINT_UNIT}`;

/**
 * A starting load balancer may have read its files already, but cannot be reloaded yet. One that fails to start reads
 * them at its next attempt.
 */
const STARTED = sh`systemctl start ${API_ENDPOINT_UNIT} || exit 0\n`;

/** Reloads a running or starting load balancer, once the API servers that were added to its list are ready. */
function withReload(context: Context): (installation: Installation) => Desired[] {
  return (installation) => {
    const { host } = installation;
    const steps = rolledOut(context)(installation);
    const read = steps.filter(({ action }) => action.kind === 'file' && ENDPOINT_READS.includes(action.path)).map(({ id }) => id);
    const runs = serves(context, host, API_ENDPOINT_UNIT);
    // If it is stopped or its certificate has expired, it is restarted instead, which loads the files.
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
      // Not part of an installation, so a needed reload counts as drift.
      drift: true,
      needs: read,
      after: [trustStep(host), unitStep(host, component), ...controlPlanes(context.cluster).map(servesIn(context))],
      triggeredBy: [...read, trustStep(host)],
    };
    return [...steps, reload];
  };
}
