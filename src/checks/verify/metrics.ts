import * as z from 'zod';
import { sh, type Shell } from '../../base/quote.ts';
import { count } from '../../base/words.ts';
import { isControlPlane, isNode, KUBECTL } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { readAnswer } from '../../kube/answer.ts';
import { asked } from './health.ts';
import { failing, notTried, verdict, type VerifyCheck } from './verify.ts';

const metricsSchema = z.object({ items: z.array(z.object({ metadata: z.object({ name: z.string() }) })) });

/** Succeeds when the answer in `s_said` has each of them. Counting would not do: under a limit it has others, too. */
const namesAll = (nodes: readonly Host[]): Shell =>
  sh`[ "$(printf '%s' "$s_said" | grep -o '"name":"[^"]*"' | cut -d '"' -f 4 | sort -u | grep -cxF ${nodes.map(({ name }) => name).join('\n')})" = ${nodes.length} ]`;

export const metrics: VerifyCheck = {
  id: 'metrics',
  title: 'metrics-server has metrics for every node',
  applies: ({ cluster }) => cluster.addons.metricsServer,
  // It is ready when it has asked every kubelet twice; the API server finds that out a moment later.
  probe: (host, { cluster, patience }) =>
    isControlPlane(host)
      ? `s_end=$(($(date +%s) + ${patience}))
until s_said=$(${KUBECTL} get --raw /apis/metrics.k8s.io/v1beta1/nodes --request-timeout=5s 2>&1) && ${namesAll(cluster.hosts.filter(isNode))}; do
  [ "$(date +%s)" -lt "$s_end" ] || break
  sleep 0.5
done
printf '%s\\n@log\\n' "$s_said"
case $s_said in '{'*) ;; *) ${KUBECTL} -n kube-system get pods -l k8s-app=metrics-server --request-timeout=5s 2>&1 ;; esac
${KUBECTL} -n kube-system logs -l k8s-app=metrics-server --tail=5 --request-timeout=5s 2>&1`
      : undefined,
  run(context) {
    const hosts = asked(context);
    const host = hosts.find((one) => context.seen(one)!.startsWith('{')) ?? hosts[0];
    if (host === undefined) return notTried('no API server reports its status');
    const [said = '', log = ''] = context.seen(host)!.split('\n@log\n');
    const hint = 'kubectl -n kube-system logs -l k8s-app=metrics-server shows details; it must reach port 10250 of every node';
    if (!said.startsWith('{'))
      return verdict([failing([], `the metrics API does not answer: ${said.split('\n').at(-1)!}`, { hint, evidence: log.trim() })], {
        message: '',
      });
    const known = new Set(readAnswer(host.name, said, metricsSchema).items.map(({ metadata }) => metadata.name));
    const nodes = context.cluster.hosts.filter(isNode);
    const unknown = nodes.filter(({ name }) => !known.has(name)).map(({ name }) => name);
    return verdict(
      unknown.length === 0 ? [] : [failing(unknown, 'metrics-server has no metrics for the node', { hint, evidence: log.trim() })],
      {
        message: `${nodes.length - unknown.length} of ${count(nodes.length, 'node')}`,
      },
    );
  },
};
