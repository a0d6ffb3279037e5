import { API_ENDPOINT, API_ENDPOINT_UNIT } from '../../components/api-endpoint.ts';
import { kubeApiserver } from '../../components/kube-apiserver.ts';
import { controlPlanes } from '../../components/topology.ts';
import { waiting } from '../../engine/step.ts';
import type { Context } from '../context/context.ts';
import { upgradeOf } from '../context/intent.ts';
import type { Installation } from './install.ts';
import { hasUnit, nodesFirst } from '../rollout/turn.ts';
import { observerOf } from '../observer.ts';
import { addonStep, apiStep, balancerStep, healthyStep, unitStep } from './step-ids.ts';

/**
 * Delays the start of API clients until the API accepts them and, on a new node, until the API endpoint is up. A client that starts earlier
 * backs off, which delays node readiness by ten seconds or more.
 */
export function startedWithApi(context: Context, installations: readonly Installation[]): Installation[] {
  const observer = observerOf(context);
  const withApi = observer !== undefined && !nodesFirst(context);
  // A component that is not running yet is outside the rolling update, but still must not be newer than any API server.
  const newer = withApi && upgradeOf(context) ? controlPlanes(context.cluster).map((server) => healthyStep(server, kubeApiserver)) : [];
  return installations.map(({ host, component, start, ...rest }) => {
    const after = [
      ...(withApi ? [apiStep(observer), balancerStep(observer), balancerStep(host)] : []),
      ...newer,
      // The other components get their permissions from Kubernetes' built-in roles.
      ...(withApi && component.needsAccess ? [addonStep(observer, 'access')] : []),
      ...(hasUnit(context, host, API_ENDPOINT_UNIT) ? [] : [unitStep(host, { name: API_ENDPOINT })]),
    ];
    return { host, component, ...rest, start: start && waiting(start, { after }) };
  });
}
