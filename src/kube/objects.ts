// The fields of common API objects that Slipway reads. Parsing drops all others; use `.extend` where more are needed.
import * as z from 'zod';

const strings = z.record(z.string(), z.string()).default({});

export const metadataSchema = z.object({
  name: z.string(),
  /** Empty for cluster-scoped objects. */
  namespace: z.string().default(''),
  labels: strings,
  deletionTimestamp: z.string().optional(),
});

export const namedSchema = z.object({ metadata: metadataSchema });

/** `NAMESPACE/NAME` */
export const qualifiedName = ({ metadata }: { metadata: { namespace: string; name: string } }): string =>
  `${metadata.namespace}/${metadata.name}`;

const conditionSchema = z.object({ type: z.string(), status: z.string(), reason: z.string().optional(), message: z.string().default('') });
export type Condition = z.output<typeof conditionSchema>;
export const conditionsSchema = z.array(conditionSchema).default([]);

export const conditionOf = ({ status }: { status: { conditions: readonly Condition[] } }, type: string): Condition | undefined =>
  status.conditions.find((condition) => condition.type === type);

export const configMapSchema = z.object({ metadata: metadataSchema, data: strings });

export const nodeSchema = z.object({
  metadata: z.object({ name: z.string(), labels: strings, annotations: strings }),
  spec: z
    .object({
      podCIDR: z.string().optional(),
      unschedulable: z.boolean().default(false),
      taints: z.array(z.object({ key: z.string(), value: z.string().default(''), effect: z.string() })).default([]),
    })
    .prefault({}),
  status: z.object({ conditions: conditionsSchema, nodeInfo: z.object({ kubeletVersion: z.string() }).optional() }).prefault({}),
});
export type NodeObject = z.output<typeof nodeSchema>;

const reasonSchema = z.object({ reason: z.string().default(''), message: z.string().default('') });

export const podSchema = z.object({
  metadata: metadataSchema,
  spec: z.object({ nodeName: z.string().optional() }).prefault({}),
  status: reasonSchema
    .extend({
      phase: z.string().default(''),
      podIP: z.string().optional(),
      conditions: conditionsSchema,
      containerStatuses: z
        .array(
          z.object({
            ready: z.boolean().default(false),
            state: z.object({ waiting: reasonSchema.optional(), terminated: reasonSchema.optional() }).default({}),
          }),
        )
        .default([]),
    })
    .prefault({}),
});
export type Pod = z.output<typeof podSchema>;

export const isReady = (object: { status: { conditions: readonly Condition[] } } | undefined): boolean =>
  object !== undefined && conditionOf(object, 'Ready')?.status === 'True';

export const endpointSliceSchema = z.object({
  metadata: metadataSchema,
  // The API returns null for a Service without endpoints.
  endpoints: z.array(z.object({ conditions: z.object({ ready: z.boolean().optional() }).default({}) })).nullish(),
});

const webhookSchema = z.object({
  name: z.string(),
  failurePolicy: z.string().default('Fail'),
  clientConfig: z.object({ service: z.object({ namespace: z.string(), name: z.string() }).optional() }).default({}),
  rules: z.array(z.object({ resources: z.array(z.string()).default([]) })).default([]),
});
export type Webhook = z.output<typeof webhookSchema>;

/** A ValidatingWebhookConfiguration or a MutatingWebhookConfiguration. */
export const webhookConfigurationSchema = z.object({ metadata: metadataSchema, webhooks: z.array(webhookSchema).default([]) });

/** One page of a list. */
export const pageOf = <T>(item: z.ZodType<T>) =>
  z.object({
    metadata: z.object({ continue: z.string().default(''), remainingItemCount: z.number().default(0) }),
    items: z.array(item),
  });

/** Text that a kubelet or a workload may have chosen, as one line without control characters. */
export const printable = (text: string): string =>
  text
    .slice(0, 2000)
    .replaceAll(/[\p{C}\s]+/gu, ' ')
    .trim();
