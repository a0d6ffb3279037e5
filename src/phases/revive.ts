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
import { leftCutOff, notingCutOff } from '../view/cut-off.ts';
import { isOfAnotherSigner } from '../view/kubelet-identity.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { FORGET_IDENTITY } from './foreign/units.ts';
import { certificatesOf, certificateState, endedUnits } from './issue-certificates.ts';
import { observerOf } from './nodes.ts';
import { restartedInTurn } from './rollout/batches.ts';
import { isLoaded } from './rollout/turn.ts';
import { apiStep, revivedStep, servesStep } from './steps/step-ids.ts';

export const reviveServers: Phase<Context> = {
  id: 'revive-servers',
  title: 'Recover the control plane',
  summary: 'Restarts control plane components whose certificates expired, once they have new ones.',
  plan: (context) => revived(context, 'servers'),
};

export const reviveNodes: Phase<Context> = {
  id: 'revive-nodes',
  title: 'Recover the nodes',
  summary: 'Restarts node components whose certificates expired, once the API responds again.',
  plan: (context) => revived(context, 'node'),
};

const PARTS = ['servers', 'node'] as const;
type Part = (typeof PARTS)[number];

const SERVERS = serverComponents.map(({ name }) => `${name}.service`);
const KUBELET = 'kubelet.service';

/**
 * In which states it gets on by itself: it is started again and again, or reads its certificates whenever somebody connects. Everything else waits for these
 * two, and would wait longer.
 */
const GETS_ON: Readonly<Record<string, readonly string[]>> = {
  'etcd.service': ['active', 'activating'],
  [API_SERVER_UNIT]: ['activating'],
};

const cutOff = (context: Context, host: Host, part: Part): string[] =>
  (endedUnits(context).get(host.name) ?? []).filter(
    (unit) =>
      SERVERS.includes(unit) === (part === 'servers') && GETS_ON[unit]?.includes(stateOf(context, host).units[unit]!.active) !== true,
  );

/** Before certificates are written: from then on nothing else tells the next run what is to be restarted, should this one be interrupted. */
export function noteCutOff(context: Context, host: Host): Desired[] {
  const noted = leftCutOff(stateOf(context, host));
  const units = PARTS.flatMap((part) => cutOff(context, host, part)).filter((unit) => !noted.includes(unit));
  if (units.length === 0) return [];
  return [
    {
      id: stepId(host.name, 'revive', 'note'),
      host: host.name,
      summary: `record the units to restart: ${units.join(', ')}`,
      action: { kind: 'script', script: notingCutOff(units) },
      onlyIfAny: PARTS.map((part) => revivedStep(host, part)),
    },
  ];
}

/**
 * Daemons read a new certificate by themselves, and go on with the connections that they have opened with the old one, for minutes. Nobody is served
 * meanwhile, so that nobody loses anything by a restart.
 */
function revived(context: Context, part: Part): Desired[] {
  const observer = observerOf(context);
  return plannedHosts(context).flatMap((host): Desired[] => {
    const ended = cutOff(context, host, part);
    const isStale = part === 'node' && !ended.includes(KUBELET) && hasFormerIdentity(context, host);
    const units = isStale ? [...ended, KUBELET] : ended;
    if (units.length === 0) return [];
    // Or it would be given one of the former authority again.
    const signers = isStale ? controlPlanes(context.cluster).map((server) => servesStep(server, kubeControllerManager)) : [];
    return [
      {
        id: revivedStep(host, part),
        host: host.name,
        summary: `restart units with ${isStale ? 'certificates from a previous CA' : 'expired certificates'}: ${units.join(', ')}`,
        drift: true,
        action: {
          kind: 'script',
          // Stopped first: what is only about to be restarted counts as active still.
          script: [
            sh`systemctl stop ${units}`,
            ...(units.includes(KUBELET) ? [FORGET_IDENTITY] : []),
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
 * A kubelet that started in the middle of a rotation has renewed its certificate at a controller manager that still had the former authority. One that is
 * yet to be given a certificate of the new authority drops its own then, in its turn.
 */
function hasFormerIdentity(context: Context, host: Host): boolean {
  const { kubeletSigner } = context;
  if (kubeletSigner === undefined || !isLoaded(context, host, KUBELET) || !isOfAnotherSigner(stateOf(context, host), kubeletSigner))
    return false;
  const given = certificatesOf(context, host).find(({ authority }) => authority === 'kubelet-client');
  return given !== undefined && (certificateState(context, host, given).current || !restartedInTurn(context, host).includes(kubelet));
}
