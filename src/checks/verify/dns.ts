import { CLUSTER_DNS, hasClusterDns } from '../../addons/cluster-dns.ts';
import { count } from '../../base/words.ts';
import { DNS_CACHE, nameServers } from '../../components/dns-cache.ts';
import { isNode } from '../../components/topology.ts';
import { failing, notTried, verdict, warning, type VerifyCheck } from './verify.ts';

/** The start of the error message for a failed name lookup. */
const LOOKUP = /^lookup /;

export const dns: VerifyCheck = {
  id: 'dns',
  title: 'Pods can reach a Service by its DNS name',
  covers: isNode,
  smokeTest: true,
  applies: ({ cluster }) => hasClusterDns(cluster),
  run({ smokeTest, cluster }) {
    const calls = Object.entries(smokeTest.calls).flatMap(([node, own]) =>
      own.filter(({ kind }) => kind === 'dns').map((call) => ({ node, ...call })),
    );
    if (calls.length === 0) return notTried('no pod runs');
    // If a node reaches no Service at all, DNS is not the cause.
    const deaf = (node: string): boolean => smokeTest.calls[node]!.some(({ kind, ok }) => kind === 'service' && !ok);
    const findings = calls
      .filter(({ node, ok, answer }) => !ok && !(deaf(node) && !LOOKUP.test(answer)))
      .map(({ node, answer }) => {
        const evidence = `${node}: ${answer}`;
        if (/NXDOMAIN/.test(answer)) {
          return failing(node, `${CLUSTER_DNS} answers, but does not know a newly created Service`, {
            hint: 'it watches the API and should have seen the Service by now: kubectl -n kube-system logs -l k8s-app=kube-dns',
            evidence,
          });
        }
        if (LOOKUP.test(answer)) {
          const [server] = nameServers(cluster);
          const hint =
            server === DNS_CACHE
              ? `${server}, the DNS cache of the node, does not answer, or cannot query ${CLUSTER_DNS}: kubectl -n kube-system logs dns-cache-${node}; see also the ${CLUSTER_DNS} check`
              : `the resolver ${server} does not answer: see the checks of ${CLUSTER_DNS}, Service addresses and the pod network`;
          return failing(node, 'pods cannot resolve the names of Services', { hint, evidence });
        }
        return failing(node, 'pods resolve the name of a Service, but do not reach it', {
          hint: 'see the check of Service addresses',
          evidence,
        });
      });
    if (findings.length === 0 && calls.every(({ ok }) => !ok)) return notTried('Service addresses do not work');
    // Pods try these search domains first for names with fewer than five dots.
    const taken = Object.entries(smokeTest.calls).flatMap(([node, own]) =>
      own
        .filter(({ kind, ok }) => kind === 'search' && !ok)
        .flatMap(({ answer }) => answer.split(' '))
        .map((found) => {
          const [domain, address] = found.split('=') as [string, string];
          return warning(node, `every name under ${domain} resolves to ${address}, and pods search that domain first for external names`, {
            hint: `remove ${domain} from the "search" line in /etc/resolv.conf on the host; this takes effect for new pods`,
          });
        }),
    );
    return verdict([...findings, ...taken], { message: `from ${count(calls.length, 'node')}` });
  },
};
