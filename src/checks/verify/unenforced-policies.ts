import { podNetworkOf } from '../../components/provider.ts';
import { readAnswer } from '../../kube/answer.ts';
import { namedSchema, pageOf, qualifiedName } from '../../kube/objects.ts';
import { pathOf, resources } from '../../kube/resources.ts';
import { failing, verdict, warning, type ApiCheck } from './verify.ts';

/** The first page is enough: it says how many more there are. */
const FIRST_POLICIES = `${pathOf({ resource: resources.networkPolicies })}?limit=5`;

/** The API accepts a NetworkPolicy whether or not anything enforces it. */
export const unenforcedPolicies: ApiCheck = {
  id: 'unenforced-policies',
  title: 'No NetworkPolicy is ignored',
  applies: (context) => !podNetworkOf(context).enforcesPolicy(context.cluster),
  async query(kube, context) {
    const page = readAnswer(kube.host, await kube.raw(FIRST_POLICIES), pageOf(namedSchema));
    const names = page.items.map(qualifiedName);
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
