import { sh, type Shell } from '../../base/quote.ts';
import { count } from '../../base/words.ts';
import { endpointOf } from '../../components/provider.ts';
import { controlPlanes, isNode, nodeEndpoint } from '../../components/topology.ts';
import { asked } from './health.ts';
import { failing, list, verdict, type CheckContext, type VerifyCheck, type VerifyFinding } from './verify.ts';

/**
 * An API server responds to plain HTTP with 400, which proves reachability without a certificate. A custom load balancer may respond
 * itself, so any response counts.
 */
export const apiEndpoint: VerifyCheck = {
  id: 'api-endpoint',
  title: 'Every node can reach the API',
  covers: isNode,
  probe(host, context) {
    if (!isNode(host)) return undefined;
    const { cluster, patience } = context;
    const { address, port } = nodeEndpoint(cluster);
    const servers = endpointOf(context).endpointCheck?.servers;
    // Do not wait for a control plane that the run has skipped.
    const judged: Shell = sh`grep -xF ${controlPlanes(cluster)
      .flatMap(({ name }) => [`${name} up`, `${name} down`])
      .join('\n')}`;
    return `s_servers() { ${servers ? `${servers.script} | cut -d' ' -f1,2 | ${judged}` : ':'}; }
s_end=$(($(date +%s) + ${patience}))
until s_said=$(${sh`s_get ${address} ${port}`} /readyz); s_seen=$(s_servers); case $s_said,$s_seen in *' down'*) false ;; HTTP*) true ;; *) false ;; esac || [ "$(date +%s)" -ge "$s_end" ]; do sleep 0.3; done
printf '%s\\n@servers\\n%s\\n' "$s_said" "$s_seen"`;
  },
  run(context) {
    const { address, port } = nodeEndpoint(context.cluster);
    const where = `${address}:${port}`;
    const findings = asked(context).flatMap((host) => {
      const { name } = host;
      const [said = '', servers = ''] = context.seen(host)!.split(/\n@servers\n?/);
      if (said.startsWith('HTTP')) return unseenServers(context, { node: name, servers });
      const { what, hint } = endpointOf(context).endpointCheck!.describe(where, said);
      return [failing(name, what, { hint, evidence: `${name}: ${said}` })];
    });
    return verdict(findings, { message: `${where} on ${count(asked(context).length, 'node')}` });
  },
};

/** A node that reaches one of three API servers works only until that one fails. Other checks report hosts that are down altogether. */
function unseenServers(context: CheckContext, { node, servers }: { node: string; servers: string }): VerifyFinding[] {
  const down = controlPlanes(context.cluster)
    .map(({ name }) => name)
    .filter((name) => context.unreachable[name] === undefined && servers.split('\n').includes(`${name} down`));
  const reporter = endpointOf(context).endpointCheck?.servers?.reporter;
  if (down.length === 0 || reporter === undefined) return [];
  return [
    failing(node, `${reporter} reports the API server of ${list(down)} as not ready`, {
      hint: 'if it is running, its port 6443 is blocked for this node: slipway verify --network tests connectivity',
    }),
  ];
}
