import * as z from 'zod';
import { parseJson } from '../../base/json.ts';
import { sh } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { isControlPlane, KUBECTL } from '../../components/topology.ts';
import { webhookConfigurationSchema, type Webhook } from '../../kube/objects.ts';
import { asked } from './health.ts';
import { failing, list, notTried, verdict, type VerifyCheck, type VerifyFinding } from './verify.ts';

const configurationsSchema = z.object({ items: z.array(webhookConfigurationSchema.extend({ kind: z.string() })) });
type Configuration = z.infer<typeof configurationsSchema>['items'][number];

/** A write that the API server did not accept, with kubectl's error. */
interface Refusal {
  resource: string;
  error: string;
}

/**
 * Without lease updates no controller leads, and without status updates no node is Ready. Every other check then fails too, and none of
 * them names the cause.
 */
export const admission: VerifyCheck = {
  id: 'admission',
  title: 'No webhook or admission policy blocks the control plane',
  probe: (host, { patience }) =>
    isControlPlane(host) ? scriptOf('checks/admission', { KUBECTL, NODE: host.name, PATIENCE: patience }) : undefined,
  run(context) {
    const outputs = asked(context).map((host) => context.seen(host)!);
    // An API server that is down has a check of its own.
    const output = outputs.find((text) => text.includes('@configurations\n{')) ?? outputs.find((text) => text === 'accepted');
    if (output === undefined) return notTried('no API server responds');
    const blockers = blockersIn(output);
    const [refusal] = refusalsIn(output);
    // A write that failed for another reason never reached admission, so it proves nothing.
    if (refusal && blockers.length === 0) return notTried(`a dry run of updating ${refusal.resource} failed: ${refusal.error}`);
    return verdict(blockers, { message: 'none blocks updates of leases or nodes' });
  },
};

/** The objects that block updates, from the output of templates/scripts/checks/admission.sh. */
export function blockersIn(output: string): VerifyFinding[] {
  const [, json = ''] = output.split('@configurations\n');
  const configurations = parseJson(json, configurationsSchema)?.items ?? [];
  const blamed = refusalsIn(output).flatMap((refusal) =>
    [...policiesOf(refusal), ...webhooksOf(refusal, configurations)].map((by) => ({ by, ...refusal })),
  );
  return [...new Set(blamed.map(({ by }) => by))].map((object) => {
    const own = blamed.filter(({ by }) => by === object);
    return failing([], `${object} blocks updates of ${list(own.map(({ resource }) => resource))}, which the control plane depends on`, {
      hint: `fix it, or save it and remove it: ${sh`kubectl delete ${object}`}`,
      evidence: own[0]!.error,
    });
  });
}

const refusalsIn = (output: string): Refusal[] =>
  [...output.matchAll(/^refused (\S+) (.*)$/gm)].map(([, resource, error]) => ({ resource: resource!, error: error! }));

function policiesOf({ error }: Refusal): string[] {
  const [, binding] = /with binding '([^']{1,253})' denied request/.exec(error) ?? [];
  return binding === undefined ? [] : [`validatingadmissionpolicybinding/${binding}`];
}

/** The API server names a webhook that fails or denies. A timeout names none, so every mandatory webhook for the resource is suspect. */
function webhooksOf({ resource, error }: Refusal, configurations: readonly Configuration[]): string[] {
  const timedOut = /timeout|deadline exceeded/i.test(error) && !error.includes('webhook "');
  const covers = (pattern: string): boolean =>
    [resource, '*/*', resource.includes('/') ? resource.replace(/\/.*/, '/*') : '*'].includes(pattern);
  const isBlamed = ({ name, failurePolicy, rules }: Webhook): boolean =>
    timedOut ? failurePolicy === 'Fail' && rules.some(({ resources }) => resources.some(covers)) : error.includes(`webhook "${name}"`);
  return configurations
    .filter(({ webhooks }) => webhooks.some(isBlamed))
    .map(({ kind, metadata }) => `${kind.toLowerCase()}/${metadata.name}`);
}
