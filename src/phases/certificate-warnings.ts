import {
  certificates as component,
  CERTIFICATES_PROBE,
  EXPIRES_SOON_CONDITION,
  LOOK,
  START_CERTIFICATE_TIMER,
} from '../components/certificates.ts';
import { declarations } from '../components/declare.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { registeredNodes } from '../view/nodes.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { installOn } from './steps/install.ts';
import { fileStep, issueStep } from './steps/step-ids.ts';

const done = { probe: CERTIFICATES_PROBE.name, lines: ['timer active'] };

export const certificateWarnings: Phase<Context> = {
  id: 'certificate-warnings',
  title: 'Certificate expiry warnings',
  summary: 'Starts the timer that warns long before control plane or etcd certificates expire.',
  plan: (context) =>
    plannedHosts(context).flatMap((host): Desired[] => {
      const [installation] = installOn(context, host, component);
      if (installation === undefined) return [];
      const { inputs } = installation;
      const timer: Desired = {
        id: stepId(host.name, component.name, 'timer'),
        host: host.name,
        summary: 'start the certificate expiry warning timer',
        action: { kind: 'script', script: START_CERTIFICATE_TIMER, done },
        needs: inputs.map(({ id }) => id),
        triggeredBy: inputs.flatMap(({ id, action }) => (action.kind === 'file' && action.path.endsWith('.timer') ? [id] : [])),
      };
      const warns =
        registeredNodes(context)
          ?.get(host.name)
          ?.troubles.some((trouble) => trouble.startsWith(EXPIRES_SOON_CONDITION)) === true;
      return [...inputs, timer, ...(warns ? [recheckExpiry(context, host)] : [])];
    }),
};

/** Reruns the expiry check after a renewal, so that a stale warning does not remain for up to a day. */
const recheckExpiry = (context: Context, host: Host): Desired => ({
  id: stepId(host.name, component.name, 'look'),
  host: host.name,
  summary: 'recheck certificate expiry',
  action: { kind: 'script', script: LOOK, done },
  drift: true,
  triggeredBy: [issueStep(host)],
  after: declarations(context, host).flatMap(({ component: owner, declaration: { certificates = [] } }) =>
    certificates.map(({ certificatePath }) => fileStep(host, owner, certificatePath)),
  ),
});
