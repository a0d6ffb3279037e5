import { andMore, count } from '../../base/words.ts';
import { podNetworkOf } from '../../components/provider.ts';
import type { Context } from '../../phases/context/context.ts';
import { namedSchema, qualifiedName } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import { registeredNodes } from '../../view/nodes.ts';
import type { CheckTools } from '../tools.ts';
import { readApi } from './read-api.ts';

const SHOWN = 20;

/** Warns of NetworkPolicy objects that had no effect so far and that this run enforces on existing nodes. Throws as readApi. */
export async function warnOfNewPolicies(context: Context, open: Pick<CheckTools, 'runner' | 'emit'>): Promise<void> {
  if (!podNetworkOf(context).startsEnforcingPolicy?.(context) || registeredNodes(context) === undefined) return;
  const policies = await readApi(context, open, (kube) => kube.list(resources.networkPolicies, namedSchema.transform(qualifiedName)));
  if (policies.length === 0) return;
  open.emit({
    code: 'warning',
    message: `${count(policies.length, 'NetworkPolicy object')} will start to be enforced: ${andMore(policies, SHOWN)}`,
    hint: 'check that they allow the traffic your applications need (kubectl get networkpolicies -A), or set spec.network.networkPolicy: false',
  });
}
