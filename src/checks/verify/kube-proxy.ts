import { count, list } from '../../base/words.ts';
import { PROXY_METRICS_PORT } from '../../components/kube-proxy.ts';
import { isNode } from '../../components/topology.ts';
import { PROXY_MODES } from '../../config/cluster.ts';
import { asked, healthFindings, healthProbe } from './health.ts';
import { verdict, type CheckContext, type VerifyCheck } from './verify.ts';

/** The running mode, which may not match the cluster file yet (kubernetes, serveMetrics in cmd/kube-proxy/app/server.go). */
const MODE = `echo @mode; s_get 127.0.0.1 ${PROXY_METRICS_PORT} /proxyMode || :`;

export const kubeProxy: VerifyCheck = {
  id: 'kube-proxy',
  title: 'Every kube-proxy is healthy and up to date',
  covers: isNode,
  probe(host, context) {
    const health = healthProbe(context, { host, component: 'kube-proxy' });
    return health && `${health}\n${MODE}`;
  },
  run: (context) => verdict(healthFindings(context, 'kube-proxy'), { message: summary(context) }),
};

/** `on 3 nodes, iptables`; `on 3 nodes, 2 with iptables and 1 with ipvs`. A kube-proxy with a custom metrics address reports no mode. */
function summary(context: CheckContext): string {
  const reported = asked(context).map((host) => /^@mode\nHTTP 200.*\n(\w+)$/m.exec(context.seen(host)!)?.[1]);
  const modes = PROXY_MODES.flatMap((mode) => {
    const nodes = reported.filter((own) => own === mode).length;
    if (nodes === 0) return [];
    return nodes === reported.length ? mode : `${nodes} with ${mode}`;
  });
  return `on ${count(reported.length, 'node')}${modes.length > 0 ? `, ${list(modes)}` : ''}`;
}
