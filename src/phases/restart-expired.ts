import { sh } from '../base/quote.ts';
import { serverComponents } from '../components/index.ts';
import { API_SERVER_UNIT } from '../components/kube-apiserver.ts';
import { kubeControllerManager } from '../components/kube-controller-manager.ts';
import { kubelet } from '../components/kubelet.ts';
import { loadUnits } from '../components/systemd.ts';
import { controlPlanes } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { leftCutOff, recordCutOffUnits } from '../view/cut-off.ts';
import { isOfAnotherSigner } from '../view/kubelet-identity.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { DELETE_RENEWED_KUBELET_CERTS } from './foreign/units.ts';
import { certificatesOf, certificateState, expiredUnits } from './issue-certificates.ts';
import { observerOf } from './observer.ts';
import { restartedInRollout } from './rollout/batches.ts';
import { isLoaded } from './rollout/turn.ts';
import { apiStep, expiredRestartStep, healthyStep } from './steps/step-ids.ts';

export const restartExpiredServers: Phase<Context> = {
  id: 'revive-servers',
  title: 'Recover the control plane',
  summary: 'Restarts control plane components whose certificates expired, once they have new ones.',
  plan: (context) => restartSteps(context, 'servers'),
};

export const restartExpiredNodes: Phase<Context> = {
  id: 'revive-nodes',
  title: 'Recover the nodes',
  summary: 'Restarts node components whose certificates expired, once the API responds again.',
  plan: (context) => restartSteps(context, 'node'),
};

const PARTS = ['servers', 'node'] as const;
type Part = (typeof PARTS)[number];

const SERVERS = serverComponents.map(({ name }) => `${name}.service`);
const KUBELET = 'kubelet.service';

/**
 * The states in which these units recover without help: they are restarting repeatedly, or reread their certificates on each connection.
 * Everything else waits for these two, so restarting them would only add delay.
 */
const RECOVERS_IN: Readonly<Record<string, readonly string[]>> = {
  'etcd.service': ['active', 'activating'],
  [API_SERVER_UNIT]: ['activating'],
};

const cutOff = (context: Context, host: Host, part: Part): string[] =>
  (expiredUnits(context).get(host.name) ?? []).filter(
    (unit) =>
      SERVERS.includes(unit) === (part === 'servers') && RECOVERS_IN[unit]?.includes(stateOf(context, host).units[unit]!.active) !== true,
  );

/**
 * Records the units to restart before certificates are written. After that, nothing else would identify them if this run is interrupted.
 */
export function recordExpiredUnits(context: Context, host: Host): Desired[] {
  const noted = leftCutOff(stateOf(context, host));
  const units = PARTS.flatMap((part) => cutOff(context, host, part)).filter((unit) => !noted.includes(unit));
  if (units.length === 0) return [];
  return [
    {
      id: stepId(host.name, 'revive', 'note'),
      host: host.name,
      summary: `record the units to restart: ${units.join(', ')}`,
      action: { kind: 'script', script: recordCutOffUnits(units) },
      onlyIfAny: PARTS.map((part) => expiredRestartStep(host, part)),
    },
  ];
}

/**
 * Daemons reload a new certificate automatically, but keep connections that use the old one for minutes. They cannot serve requests during
 * that time, so a restart costs nothing.
 */
function restartSteps(context: Context, part: Part): Desired[] {
  const observer = observerOf(context);
  return plannedHosts(context).flatMap((host): Desired[] => {
    const ended = cutOff(context, host, part);
    const isStale = part === 'node' && !ended.includes(KUBELET) && hasFormerIdentity(context, host);
    const units = isStale ? [...ended, KUBELET] : ended;
    if (units.length === 0) return [];
    // Otherwise the kubelet would get another certificate from the previous CA.
    const signers = isStale ? controlPlanes(context.cluster).map((server) => healthyStep(server, kubeControllerManager)) : [];
    return [
      {
        id: expiredRestartStep(host, part),
        host: host.name,
        summary: `restart units with ${isStale ? 'certificates from a previous CA' : 'expired certificates'}: ${units.join(', ')}`,
        drift: true,
        action: {
          kind: 'script',
          // Stop the units first, because a unit with a queued restart still counts as active.
          script: [
            sh`systemctl stop ${units}`,
            ...(units.includes(KUBELET) ? [DELETE_RENEWED_KUBELET_CERTS] : []),
            loadUnits(...units),
            sh`systemctl start --no-block ${units}`,
          ].join('\n'),
        },
        after: part === 'node' && observer ? [apiStep(observer), ...signers] : [],
      },
    ];
  });
}

/**
 * Whether a kubelet that started during a rotation renewed its certificate with a controller manager that still used the previous CA. A
 * kubelet that is about to get a certificate from the new CA is excluded: it discards its own during the rolling update.
 */
function hasFormerIdentity(context: Context, host: Host): boolean {
  const { kubeletSigner } = context;
  if (kubeletSigner === undefined || !isLoaded(context, host, KUBELET) || !isOfAnotherSigner(stateOf(context, host), kubeletSigner))
    return false;
  const given = certificatesOf(context, host).find(({ authority }) => authority === 'kubelet-client');
  return given !== undefined && (certificateState(context, host, given).current || !restartedInRollout(context, host).includes(kubelet));
}
