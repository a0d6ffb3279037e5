import { count } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import { failing, notTried, verdict, type VerifyCheck } from './verify.ts';

export const hairpin: VerifyCheck = {
  id: 'hairpin',
  title: 'A pod can reach itself through its Service',
  covers: isNode,
  smokeTest: true,
  run({ smokeTest }) {
    const calls = Object.entries(smokeTest.calls).flatMap(([node, own]) =>
      own.some(({ kind, ok }) => kind === 'service' && !ok)
        ? []
        : own.filter(({ kind }) => kind === 'self').map((call) => ({ node, ...call })),
    );
    if (calls.length === 0) return notTried('no pod reaches a Service');
    const findings = calls.flatMap(({ node, ok, answer }) =>
      ok && answer === smokeTest.pods[node]!.name
        ? []
        : [
            failing(node, ok ? 'a node-local Service routes to another node' : 'a pod here does not reach itself through its Service', {
              hint: ok
                ? 'kube-proxy ignores internalTrafficPolicy: see its check'
                : 'the bridge needs hairpin mode (/etc/cni/net.d), and net.bridge.bridge-nf-call-iptables must be 1',
              evidence: `${node} to ${smokeTest.services?.self}: ${answer}`,
            }),
          ],
    );
    return verdict(findings, { message: `on ${count(calls.length, 'node')}` });
  },
};
