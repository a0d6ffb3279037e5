import * as z from 'zod';

/** The API path that lists the NetworkPolicy objects of all namespaces. */
export const POLICIES_PATH = '/apis/networking.k8s.io/v1/networkpolicies';

/** Reads a NetworkPolicy as `NAMESPACE/NAME`. */
export const policyNameSchema = z
  .object({ metadata: z.object({ namespace: z.string(), name: z.string() }) })
  .transform(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
