import { andMore, count } from '../../base/words.ts';
import { PROXY_UNIT } from '../../components/kube-proxy.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { hasKubeRouter } from '../../phases/network-policy.ts';
import { observerOf } from '../../phases/nodes.ts';
import { hasUnit } from '../../phases/rollout/turn.ts';
import { POLICIES_PATH, policyNameSchema } from '../../view/network-policies.ts';
import { nodesFrom } from '../../view/nodes.ts';
import type { OpenCluster } from '../open/cluster.ts';
import { listObjects } from './api-list.ts';

const SHOWN = 20;

/** Names the NetworkPolicy objects that had no effect so far, and that the run starts to enforce on existing nodes. Throws as listObjects. */
export async function warnOfNewPolicies(context: Context, open: Pick<OpenCluster, 'runner' | 'emit'>): Promise<void> {
  const observer = observerOf(context);
  if (!context.cluster.network.networkPolicy || observer === undefined || nodesFrom(context.states[observer.name]) === undefined) return;
  if (!plannedHosts(context).some((host) => hasUnit(context, host, PROXY_UNIT) && !hasKubeRouter(context, host))) return;
  const runner = await open.runner(observer.name);
  const policies = await listObjects(runner, { path: POLICIES_PATH, item: policyNameSchema });
  if (policies.length === 0) return;
  open.emit({
    code: 'warning',
    message: `${count(policies.length, 'NetworkPolicy object')} will start to be enforced: ${andMore(policies, SHOWN)}`,
    hint: 'check that they allow the traffic your applications need (kubectl get networkpolicies -A), or set spec.network.networkPolicy: false',
  });
}
