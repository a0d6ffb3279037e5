import { HTTP_GET } from '../../../base/http-get.ts';
import { sh } from '../../../base/quote.ts';
import { kubeApiserver } from '../../../components/kube-apiserver.ts';
import { kubelet } from '../../../components/kubelet.ts';
import { controlPlanes, isNode, nodeApiServer, noticeSeconds } from '../../../components/topology.ts';
import type { Desired } from '../../../engine/step.ts';
import { plannedHosts, type Context } from '../../../phases/context/context.ts';
import { observerOf } from '../../../phases/observer.ts';
import { nodesFirst, READYZ } from '../../../phases/rollout/turn.ts';
import { apiStep, balancerStep, healthyStep, unitStep } from '../../../phases/steps/step-ids.ts';
import type { Provider } from '../../provider.ts';

/** A load balancer that the user runs. Slipway only waits for it. */
export const externalEndpoint: Provider = {
  kind: 'endpoint',
  name: 'external',
  returnSeconds: noticeSeconds,
  plan: (context) => [...balancerGate(context), ...balancerProbes(context)],
  endpointCheck: {
    describe: (address) => ({
      what: `the load balancer at ${address} does not answer`,
      hint: 'check the load balancer and the network path to it',
    }),
  },
};

/** Seconds to wait beyond the time that a load balancer needs to notice an API server. */
const PATIENCE = 30;

/** No kubelet starts before the load balancer leads to an API server; a misconfigured one would otherwise show only minutes later. */
function balancerGate(context: Context): Desired[] {
  const observer = observerOf(context);
  if (observer === undefined || nodesFirst(context)) return [];
  const url = nodeApiServer(context.cluster);
  const advice =
    'the load balancer is to pass TCP on to port 6443 of the control planes, which answer 401 to a health check without a certificate';
  return [
    {
      id: balancerStep(observer),
      host: observer.name,
      summary: `wait until the load balancer at ${url} leads to an API server`,
      action: {
        kind: 'wait',
        condition: READYZ + sh` --server=${url} || { echo ${advice}; exit 1; }`,
        timeoutSeconds: noticeSeconds(context.cluster) + PATIENCE,
      },
      lane: 'reloads',
      after: [apiStep(observer), ...controlPlanes(context.cluster).map((server) => healthyStep(server, kubeApiserver))],
      onlyIfAny: plannedHosts(context).map((host) => unitStep(host, kubelet)),
    },
  ];
}

/**
 * A load balancer that the observer can reach may still be unreachable from another node. An API server responds to plain HTTP with 400, so
 * the probe needs no certificate.
 */
function balancerProbes(context: Context): Desired[] {
  const observer = observerOf(context);
  const { endpoint } = context.cluster.api;
  if (observer === undefined || endpoint === 'node-local' || nodesFirst(context)) return [];
  const advice = 'check that the load balancer accepts connections from this node, and that the node resolves its name';
  return plannedHosts(context)
    .filter((host) => isNode(host) && host !== observer)
    .map((host) => ({
      id: balancerStep(host),
      host: host.name,
      summary: `wait until the load balancer at ${nodeApiServer(context.cluster)} responds to this node`,
      action: {
        kind: 'wait',
        condition: HTTP_GET + sh`s_get ${endpoint.host} ${endpoint.port} /readyz || { echo ${advice}; exit 1; }`,
        timeoutSeconds: PATIENCE,
      },
      lane: 'reloads',
      needs: [balancerStep(observer)],
      onlyIfAny: [unitStep(host, kubelet)],
    }));
}
