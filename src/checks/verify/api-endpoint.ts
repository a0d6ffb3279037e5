import { sh, type Shell } from '../../base/quote.ts';
import { count } from '../../base/words.ts';
import { API_ENDPOINT_PORT, controlPlanes, isNode } from '../../components/topology.ts';
import { SERVER_STATES } from '../../view/endpoint-servers.ts';
import { asked } from './health.ts';
import { failing, list, verdict, type CheckContext, type VerifyCheck, type VerifyFinding } from './verify.ts';

/**
 * An API server answers a question without TLS by 400: that shows that it was reached, without a certificate. A load balancer of the user's
 * own may answer by itself, so there any answer counts.
 */
export const apiEndpoint: VerifyCheck = {
  id: 'api-endpoint',
  title: 'Every node can reach the API',
  covers: isNode,
  probe(host, { cluster, patience }) {
    if (!isNode(host)) return undefined;
    const { endpoint } = cluster.api;
    const [address, port] = endpoint === 'node-local' ? ['127.0.0.1', API_ENDPOINT_PORT] : [endpoint.host, endpoint.port];
    // Nobody waits for a control plane that the run has gone on without.
    const judged: Shell = sh`grep -xF ${controlPlanes(cluster)
      .flatMap(({ name }) => [`${name} up`, `${name} down`])
      .join('\n')}`;
    return `s_servers() { ${endpoint === 'node-local' ? `${SERVER_STATES} | cut -d' ' -f1,2 | ${judged}` : ':'}; }
s_end=$(($(date +%s) + ${patience}))
until s_said=$(${sh`s_get ${address} ${port}`} /readyz); s_seen=$(s_servers); case $s_said,$s_seen in *' down'*) false ;; HTTP*) true ;; *) false ;; esac || [ "$(date +%s)" -ge "$s_end" ]; do sleep 0.3; done
printf '%s\\n@servers\\n%s\\n' "$s_said" "$s_seen"`;
  },
  run(context) {
    const { endpoint } = context.cluster.api;
    const local = endpoint === 'node-local';
    const where = local ? `127.0.0.1:${API_ENDPOINT_PORT}` : `${endpoint.host}:${endpoint.port}`;
    const findings = asked(context).flatMap((host) => {
      const { name } = host;
      const [said = '', servers = ''] = context.seen(host)!.split(/\n@servers\n?/);
      if (said.startsWith('HTTP')) return unseenServers(context, { node: name, servers });
      const what = !local
        ? `the load balancer at ${where} does not answer`
        : /refused/i.test(said)
          ? `nothing listens on ${where}: api-endpoint (HAProxy) does not run`
          : `api-endpoint (HAProxy on ${where}) has no API server that is ready`;
      const hint = local
        ? 'systemctl status api-endpoint on the node; it needs port 6443 of the control planes'
        : 'check the load balancer and the network path to it';
      return [failing(name, what, { hint, evidence: `${name}: ${said}` })];
    });
    return verdict(findings, { message: `${where} on ${count(asked(context).length, 'node')}` });
  },
};

/** A node that reaches one of three API servers works until that one goes. Of hosts that nobody reaches other checks tell. */
function unseenServers(context: CheckContext, { node, servers }: { node: string; servers: string }): VerifyFinding[] {
  const down = controlPlanes(context.cluster)
    .map(({ name }) => name)
    .filter((name) => context.unreachable[name] === undefined && servers.split('\n').includes(`${name} down`));
  if (down.length === 0) return [];
  return [
    failing(node, `api-endpoint (HAProxy) reports the API server of ${list(down)} as not ready`, {
      hint: 'if it is running, its port 6443 is blocked for this node: slipway verify --network tests connectivity',
    }),
  ];
}
