import { API_ENDPOINT_UNIT, apiEndpoint } from '../../components/api-endpoint.ts';
import { flanneld } from '../../components/flanneld.ts';
import { kubeApiserver } from '../../components/kube-apiserver.ts';
import { kubeRouter } from '../../components/kube-router.ts';
import { controlPlanes } from '../../components/topology.ts';
import { waiting } from '../../engine/step.ts';
import type { Context } from '../context/context.ts';
import type { Installation } from './install.ts';
import { hasUnit, nodesFirst } from '../rollout/turn.ts';
import { observerOf } from '../nodes.ts';
import { addonStep, apiStep, balancerStep, servesStep, unitStep } from './step-ids.ts';

/**
 * Starts units that talk to the API when there is one that lets them, and on a new node also the way to it: what starts before waits out its clients'
 * back-off, which kept nodes from being ready for ten seconds and more.
 */
export function startedWithApi(context: Context, installations: readonly Installation[]): Installation[] {
  const observer = observerOf(context);
  const withApi = observer !== undefined && !nodesFirst(context);
  // Also what has no turn, because it does not run yet, may be no newer than any API server.
  const newer = withApi && context.upgrading ? controlPlanes(context.cluster).map((server) => servesStep(server, kubeApiserver)) : [];
  return installations.map(({ host, component, start, ...rest }) => {
    const after = [
      ...(withApi ? [apiStep(observer), balancerStep(observer), balancerStep(host)] : []),
      ...newer,
      // Others have their permissions from Kubernetes.
      ...(withApi && [flanneld, kubeRouter].includes(component) ? [addonStep(observer, 'access')] : []),
      ...(hasUnit(context, host, API_ENDPOINT_UNIT) ? [] : [unitStep(host, apiEndpoint)]),
    ];
    return { host, component, ...rest, start: start && waiting(start, { after }) };
  });
}
