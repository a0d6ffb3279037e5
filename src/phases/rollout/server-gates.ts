import { quote, type Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import type { Component, HealthSpec } from '../../components/component.ts';
import { declarations } from '../../components/declare.ts';
import { kubeApiserver } from '../../components/kube-apiserver.ts';
import { kubeControllerManager } from '../../components/kube-controller-manager.ts';
import { kubeScheduler } from '../../components/kube-scheduler.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { KEPT } from '../../engine/state.ts';
import type { Context } from '../context/context.ts';
import type { GateCheck } from './turn.ts';

export const healthSpecOf = (context: Context, host: Host, component: Component): HealthSpec =>
  declarations(context, host).find((declared) => declared.component === component)!.declaration.health!;

/** Shell text that fails unless this health endpoint of a control plane component reports success. */
export const answers = ({ port, path }: Pick<HealthSpec, 'port' | 'path'>): Shell =>
  `${KUBECTL} --server=https://127.0.0.1:${port} --insecure-skip-tls-verify get --raw ${quote(path)} --request-timeout=5s || exit 1`;

/** Tokens need a smoke test only if the user overrides one of these flags, or the audiences were different before. */
const TOKEN_FLAGS = ['api-audiences', 'service-account-key-file', 'service-account-signing-key-file', 'service-account-signing-endpoint'];

/** The functional checks that a control plane component must pass after its update, in addition to its health endpoint. */
export function gateChecksOf(context: Context, host: Host, component: Component): GateCheck[] {
  const flags = context.cluster.components[component.name]?.args ?? {};
  if (component === kubeApiserver) {
    const trying = scriptOf('phases/takes-tokens', { KUBECTL, EARLIER: `${KEPT}/token` });
    const note = TOKEN_FLAGS.some((flag) => flag in flags) ? 's_note_token' : '! s_has_audiences || s_note_token';
    return [{ before: `${trying}\n${note}`, condition: `${trying}\ns_tokens_as_before` }];
  }
  // Tests whichever instance is the leader, so the last working one is never replaced by a broken one.
  if (component === kubeControllerManager) {
    const trying = scriptOf('phases/controllers-work', { KUBECTL, WORKED: `${KEPT}/controllers` });
    return [{ before: `${trying}\ns_note_controllers`, condition: `${trying}\ns_controllers_as_before` }];
  }
  // The scheduler is ready once its caches are synced, which a custom configuration may delay until it leads (delayCacheUntilActive).
  if (component === kubeScheduler && !('config' in flags))
    return [{ condition: answers({ ...healthSpecOf(context, host, component), path: '/readyz' }) }];
  return [];
}
