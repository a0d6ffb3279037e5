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
import type { Trial } from './turn.ts';

export const healthSpecOf = (context: Context, host: Host, component: Component): HealthSpec =>
  declarations(context, host).find((declared) => declared.component === component)!.declaration.health!;

/** Shell text that fails unless a daemon of a control plane says yes there. */
export const answers = ({ port, path }: Pick<HealthSpec, 'port' | 'path'>): Shell =>
  `${KUBECTL} --server=https://127.0.0.1:${port} --insecure-skip-tls-verify get --raw ${quote(path)} --request-timeout=5s || exit 1`;

/** With Slipway's own values of these, tokens need no trial, unless the audiences were others before. */
const OF_TOKENS = ['api-audiences', 'service-account-key-file', 'service-account-signing-key-file', 'service-account-signing-endpoint'];

/** What a daemon of a control plane has to do after its turn, beyond calling itself healthy. */
export function trialsOf(context: Context, host: Host, component: Component): Trial[] {
  const flags = context.cluster.components[component.name]?.args ?? {};
  if (component === kubeApiserver) {
    const trying = scriptOf('phases/takes-tokens', { KUBECTL, EARLIER: `${KEPT}/token` });
    const note = OF_TOKENS.some((flag) => flag in flags) ? 's_note_token' : '! s_has_audiences || s_note_token';
    return [{ before: `${trying}\n${note}`, condition: `${trying}\ns_tokens_as_before` }];
  }
  // Whoever leads: so the last one that can is never given up for one that cannot.
  if (component === kubeControllerManager) {
    const trying = scriptOf('phases/controllers-work', { KUBECTL, WORKED: `${KEPT}/controllers` });
    return [{ before: `${trying}\ns_note_controllers`, condition: `${trying}\ns_controllers_as_before` }];
  }
  // It is ready when it has read all that it watches, which a configuration of the user's may put off until it leads (delayCacheUntilActive).
  if (component === kubeScheduler && !('config' in flags))
    return [{ condition: answers({ ...healthSpecOf(context, host, component), path: '/readyz' }) }];
  return [];
}
