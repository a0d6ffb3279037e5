import { kubeApiserver, publishedCaFlags } from '../components/kube-apiserver.ts';
import { controlPlanes } from '../components/topology.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { ENCRYPTED_BY, encryptionKeyName, stageOf, type Rotatable } from '../pki/rotation.ts';
import type { CaName } from '../pki/types.ts';
import type { Context } from './context/context.ts';
import { goesOn, replacesExpiredCa } from './issue-certificates.ts';
import { observerOf } from './observer.ts';
import { fileStep, expiredRestartStep, rewrittenStep, healthyStep } from './steps/step-ids.ts';
import { refreshStep } from './steps/refresh-clients.ts';
import { reencrypt } from './tasks/reencrypt.ts';
import { restartServices } from './tasks/services.ts';

export const rotation: Phase<Context> = {
  id: 'rotation',
  title: 'In-cluster objects',
  summary:
    'Encrypts everything in etcd with the new key before the old one is dropped, and has the API servers republish their trusted CAs.',
  plan(context) {
    const observer = observerOf(context);
    if (observer === undefined) return [];
    const drops = (name: Rotatable): boolean => goesOn(context, [name], ['drop']);
    // Also true if the run that dropped it was interrupted.
    const isDropped = (name: Rotatable): boolean => drops(name) || stageOf(context.inventory, name) === 'forget';
    const steps: Desired[] = [];
    const former = context.inventory.secrets['encryption-key']?.other;
    if (former && drops('encryption-key'))
      steps.push({
        id: rewrittenStep,
        host: observer.name,
        summary: 'encrypt all Secrets and ConfigMaps with the new key',
        action: reencrypt.action({ previous: `${ENCRYPTED_BY}${encryptionKeyName(former.generation)}:` }),
        lane: 'api',
      });
    const served = controlPlanes(context.cluster).map((host) => healthyStep(host, kubeApiserver));
    // A CA whose key is lost cannot cross-sign its successor, so the services must have read both.
    const switchesFromLost = goesOn(context, ['kubernetes'], ['use']) && context.inventory.authorities.kubernetes?.recovered === true;
    if (READ_BY_SERVICES.some(isDropped) || switchesFromLost || replacesExpiredCa(context, 'kubernetes'))
      steps.push({
        id: stepId(observer.name, 'rotation', 'services'),
        host: observer.name,
        summary: 'restart cluster services that use the old tokens and CAs',
        action: restartServices.action({}),
        lane: 'api',
        after: [...served, ...controlPlanes(context.cluster).map((host) => expiredRestartStep(host, 'servers'))],
      });
    if (PUBLISHED_CAS.some(isDropped)) {
      // API servers reload these files automatically, so there may be no restart to wait for.
      const written = controlPlanes(context.cluster).flatMap((host) =>
        publishedCaFlags(context.cluster).map(({ value }) => fileStep(host, kubeApiserver, value)),
      );
      steps.push(refreshStep(observer, { id: stepId(observer.name, 'rotation', 'told'), after: [...written, ...served] }));
    }
    return steps;
  },
};

/**
 * The rotations after which cluster services must restart. Their old tokens are rejected immediately. They reload CAs every five minutes
 * (client-go, transport/ca_rotation.go); until then the previous CA cross-signs its successor, but not one from a further rotation.
 */
const READ_BY_SERVICES: readonly Rotatable[] = ['service-account.key', 'kubernetes', 'kubelet-server'];

/** The CAs that API servers publish for extension API servers. */
const PUBLISHED_CAS: readonly CaName[] = ['kubernetes', 'kubelet-client', 'front-proxy'];
