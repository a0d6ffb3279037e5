import { count } from '../../base/words.ts';
import { DNS_CACHE, nameServers } from '../../components/dns-cache.ts';
import { isNode } from '../../components/topology.ts';
import { failing, notTried, verdict, warning, type VerifyCheck } from './verify.ts';

/** How an answer begins when it is the name that is not found. */
const LOOKUP = /^lookup /;

export const dns: VerifyCheck = {
  id: 'dns',
  title: 'Pods can reach a Service by its DNS name',
  covers: isNode,
  trial: true,
  applies: ({ cluster }) => cluster.addons.coredns !== false,
  run({ trial, cluster }) {
    const calls = Object.entries(trial.calls).flatMap(([node, own]) =>
      own.filter(({ kind }) => kind === 'dns').map((call) => ({ node, ...call })),
    );
    if (calls.length === 0) return notTried('no pod runs');
    // Where no Service is reached, its name is not to blame.
    const deaf = (node: string): boolean => trial.calls[node]!.some(({ kind, ok }) => kind === 'service' && !ok);
    const findings = calls
      .filter(({ node, ok, answer }) => !ok && !(deaf(node) && !LOOKUP.test(answer)))
      .map(({ node, answer }) => {
        const evidence = `${node}: ${answer}`;
        if (/NXDOMAIN/.test(answer)) {
          return failing(node, 'CoreDNS answers, but does not know a Service that was made a moment ago', {
            hint: 'it follows the API, and should have heard of it by now: kubectl -n kube-system logs -l k8s-app=kube-dns',
            evidence,
          });
        }
        if (LOOKUP.test(answer)) {
          const [server] = nameServers(cluster);
          const hint =
            server === DNS_CACHE
              ? `${server}, the DNS cache of the node, does not answer, or cannot ask CoreDNS: kubectl -n kube-system logs dns-cache-${node}; look at the check of CoreDNS too`
              : `the resolver ${server} does not answer: look at the checks of CoreDNS, Service addresses and the pod network`;
          return failing(node, 'pods cannot resolve the names of Services', { hint, evidence });
        }
        return failing(node, 'pods resolve the name of a Service, but do not reach it', {
          hint: 'look at the check of Service addresses',
          evidence,
        });
      });
    if (findings.length === 0 && calls.every(({ ok }) => !ok)) return notTried('Service addresses do not work');
    // Pods try names with less than five dots below these domains first.
    const taken = Object.entries(trial.calls).flatMap(([node, own]) =>
      own
        .filter(({ kind, ok }) => kind === 'search' && !ok)
        .flatMap(({ answer }) => answer.split(' '))
        .map((found) => {
          const [domain, address] = found.split('=') as [string, string];
          return warning(
            node,
            `every name below ${domain} leads to ${address}, and pods look there first for names outside of the cluster`,
            {
              hint: `take ${domain} out of the line "search" in /etc/resolv.conf there; pods that start later do not have it`,
            },
          );
        }),
    );
    return verdict([...findings, ...taken], { message: `from ${count(calls.length, 'node')}` });
  },
};
