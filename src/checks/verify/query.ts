import { isSlipwayError } from '../../base/errors.ts';
import { controlPlanes } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { kubeOn } from '../../kube/client.ts';
import { respondingControlPlanes } from '../../view/nodes.ts';
import { failing, notTried, verdictOf, type ApiCheck, type CheckResult, type VerifyContext } from './verify.ts';

const REQUEST_SECONDS = 10;

/** The control planes in the order in which to try them. A hanging API server costs time, so those that last responded come first. */
export const apiHosts = (context: VerifyContext): Host[] => [
  ...new Set([...respondingControlPlanes(context), ...controlPlanes(context.cluster)]),
];

/** The result of the check through the first control plane that completes it. Hosts and API servers that are down have their own checks. */
export async function queryApi(check: ApiCheck, context: VerifyContext): Promise<CheckResult> {
  for (const { name } of apiHosts(context)) {
    const runner = await context.runner(name).catch(() => undefined);
    if (runner === undefined || context.stop.aborted) continue;
    try {
      return await check.query(kubeOn(runner, context.stop, REQUEST_SECONDS), context);
    } catch (error) {
      if (!isSlipwayError(error)) throw error;
      const result = invalidResponse(error);
      if (result) return result;
    }
  }
  return notTried('no API server responds');
}

/** A host's invalid response fails the check that asked for it, and no other. Undefined for other errors. */
export const invalidResponse = (error: unknown): CheckResult | undefined =>
  isSlipwayError(error) && error.code === 'ANSWER_INVALID' ? verdictOf(failing([], error.message, { hint: error.hint })) : undefined;
