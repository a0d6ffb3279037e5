import type { Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { ETCDCTL } from '../components/etcd.ts';
import { kubeApiserver, toldFiles } from '../components/kube-apiserver.ts';
import { controlPlanes, KUBECTL } from '../components/topology.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { ENCRYPTED_BY, encryptionKeyName, stageOf, type Rotatable } from '../pki/rotation.ts';
import type { Authority } from '../pki/types.ts';
import type { Context } from './context/context.ts';
import { goesOn, replacesEnded } from './issue-certificates.ts';
import { observerOf } from './nodes.ts';
import { RESTART_OWN, untilDone } from './steps/manifests.ts';
import { fileStep, revivedStep, rewrittenStep, servesStep } from './steps/step-ids.ts';
import { tellingStep } from './steps/tell-anew.ts';

export const rotation: Phase<Context> = {
  id: 'rotation',
  title: 'In-cluster objects',
  summary:
    'Encrypts everything in etcd with the new key before the old one is dropped, and has the API servers republish their trusted CAs.',
  plan(context) {
    const observer = observerOf(context);
    if (observer === undefined) return [];
    const drops = (name: Rotatable): boolean => goesOn(context, [name], ['drop']);
    // Also where the run that dropped it did not come to its end.
    const isDropped = (name: Rotatable): boolean => drops(name) || stageOf(context.inventory, name) === 'forget';
    const steps: Desired[] = [];
    const former = context.inventory.secrets['encryption-key']?.other;
    if (former && drops('encryption-key'))
      steps.push({
        id: rewrittenStep,
        host: observer.name,
        summary: 'encrypt all Secrets and ConfigMaps with the new key',
        action: { kind: 'script', script: rewriteAll(encryptionKeyName(former.generation)), timeoutSeconds: REWRITING },
        lane: 'api',
      });
    const served = controlPlanes(context.cluster).map((host) => servesStep(host, kubeApiserver));
    // A CA whose key is lost cannot cross-sign its successor, so the services must have read both.
    const switchesFromLost = goesOn(context, ['kubernetes'], ['use']) && context.inventory.authorities.kubernetes?.recovered === true;
    if (READ_BY_SERVICES.some(isDropped) || switchesFromLost || replacesEnded(context, 'kubernetes'))
      steps.push({
        id: stepId(observer.name, 'rotation', 'services'),
        host: observer.name,
        summary: 'restart cluster services that use the old tokens and CAs',
        action: { kind: 'script', script: RESTART_OWN },
        lane: 'api',
        after: [...served, ...controlPlanes(context.cluster).map((host) => revivedStep(host, 'servers'))],
      });
    if (TOLD.some(isDropped)) {
      // API servers read them again by themselves: none may have a turn to wait for.
      const written = controlPlanes(context.cluster).flatMap((host) =>
        toldFiles(context.cluster).map(({ value }) => fileStep(host, kubeApiserver, value)),
      );
      steps.push(tellingStep(context.cluster, observer, { id: stepId(observer.name, 'rotation', 'told'), after: [...written, ...served] }));
    }
    return steps;
  },
};

/**
 * Their tokens are refused at once. Authorities they read again every five minutes (client-go, transport/ca_rotation.go): the former one vouches for its
 * successor meanwhile, and for none that another rotation brings.
 */
const READ_BY_SERVICES: readonly Rotatable[] = ['service-account.key', 'kubernetes', 'kubelet-server'];

/** Those that API servers tell extension API servers of. */
const TOLD: readonly Authority[] = ['kubernetes', 'kubelet-client', 'front-proxy'];

/** Seconds. */
const REWRITING = 1800;

/** What is written is encrypted with the new key. */
function rewriteAll(formerKey: string): Shell {
  const rewrite = scriptOf('phases/rewrite', { KUBECTL, MARK: `${ENCRYPTED_BY}${formerKey}:` });
  return `s_etcdctl() { ${ETCDCTL} "$@"; }\n${rewrite}${untilDone('s_rewrite', 60)}`;
}
