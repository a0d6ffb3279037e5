import * as z from 'zod';
import type { Kube } from '../kube/client.ts';
import { orUnavailable } from '../kube/errors.ts';
import { pathOf, resources } from '../kube/resources.ts';

const reason = z.object({ reason: z.string().default(''), message: z.string().default('') });
export const podSchema = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ nodeName: z.string().optional() }),
  status: z.object({
    phase: z.string().default(''),
    conditions: z.array(reason.extend({ type: z.string(), status: z.string() })).default([]),
    containerStatuses: z
      .array(z.object({ ready: z.boolean(), state: z.object({ waiting: reason.optional(), terminated: reason.optional() }).default({}) }))
      .default([]),
  }),
});
export type Pod = z.output<typeof podSchema>;

export const isReady = ({ status: { containerStatuses } }: Pod): boolean =>
  containerStatuses.length > 0 && containerStatuses.every(({ ready }) => ready);

export const hasExited = ({ status }: Pod): boolean =>
  status.containerStatuses.some(({ state }) => state.terminated !== undefined || state.waiting?.reason === 'CrashLoopBackOff');

/** One line: `web-1 on w-1: Pending not ready ErrImagePull ...` */
export function podText({ metadata, spec, status }: Pod): string {
  const unscheduled = status.conditions.find(({ type, status: value }) => type === 'PodScheduled' && value === 'False');
  const containers = status.containerStatuses.flatMap(({ ready, state }) => {
    const { reason: why = '', message = '' } = state.waiting ?? state.terminated ?? {};
    return ready ? [] : ['not ready', why, message];
  });
  const words = [`${metadata.name} on ${spec.nodeName ?? 'no node'}:`, status.phase, unscheduled?.message ?? '', ...containers];
  return words.join(' ').replace(/\s+/g, ' ').trim();
}

/** The last lines of a pod's log; empty if its kubelet does not respond. */
export async function logOf(kube: Kube, pod: { namespace: string; name: string }, lines: number): Promise<string> {
  const text = await orUnavailable(kube.raw(`${pathOf({ resource: resources.pods, ...pod })}/log?tailLines=${lines}`));
  return text?.trimEnd() ?? '';
}
