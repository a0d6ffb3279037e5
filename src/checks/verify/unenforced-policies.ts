import * as z from 'zod';
import { parseJson } from '../../base/json.ts';
import { sh } from '../../base/quote.ts';
import { isControlPlane, KUBECTL } from '../../components/topology.ts';
import { POLICIES_PATH, policyNameSchema } from '../../view/network-policies.ts';
import { asked } from './health.ts';
import { failing, notTried, verdict, warning, type VerifyCheck } from './verify.ts';

const FIRST_POLICIES = `${POLICIES_PATH}?limit=5`;

const pageSchema = z.object({
  metadata: z.object({ remainingItemCount: z.number().default(0) }),
  items: z.array(policyNameSchema),
});

/** The API accepts a NetworkPolicy whether or not anything enforces it. */
export const unenforcedPolicies: VerifyCheck = {
  id: 'unenforced-policies',
  title: 'No NetworkPolicy is ignored',
  applies: ({ cluster }) => !cluster.network.networkPolicy,
  probe: (host) => (isControlPlane(host) ? `${KUBECTL} --request-timeout=10s ${sh`get --raw ${FIRST_POLICIES}`}` : undefined),
  run(context) {
    const page = asked(context)
      .map((host) => parseJson(context.seen(host)!, pageSchema))
      .find((answer) => answer !== undefined);
    if (page === undefined) return notTried('no API server responds');
    const names = page.items;
    const more = page.metadata.remainingItemCount > 0 ? ` and ${page.metadata.remainingItemCount} more` : '';
    // A run that did what the cluster file says has not failed.
    const finding = (context.statesAreCurrent ? failing : warning)(
      [],
      `NetworkPolicy is not enforced, so these have no effect: ${names.join(', ')}${more}`,
      {
        hint: 'run slipway apply with spec.network.networkPolicy: true (the default), or delete the policies',
      },
    );
    return verdict(names.length === 0 ? [] : [finding], { message: 'enforcement is off, and the cluster has no policies' });
  },
};
