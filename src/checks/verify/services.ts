import { count } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import { failing, notTried, verdict, type VerifyFinding, type VerifyCheck } from './verify.ts';

export const services: VerifyCheck = {
  id: 'services',
  title: 'Service addresses work from every pod and every host',
  covers: isNode,
  smokeTest: true,
  run({ smokeTest }) {
    const calls = Object.entries(smokeTest.calls).flatMap(([node, own]) =>
      own.filter(({ kind }) => kind === 'service' || kind === 'host-service').map((call) => ({ node, ...call })),
    );
    if (calls.length === 0) return notTried('no pod runs');
    const hint = 'kube-proxy implements Services: see its check and the pod network check';
    const findings: VerifyFinding[] = calls
      .filter(({ ok }) => !ok)
      .map(({ node, kind, answer }) =>
        failing(node, `${kind === 'service' ? 'pods here do' : 'the host does'} not reach the address of a Service`, {
          hint,
          evidence: `${node}${kind === 'service' ? ' (pod)' : ''} to ${smokeTest.services?.echo}: ${answer}`,
        }),
      );
    return verdict(findings, {
      message: `${smokeTest.services?.echo} from ${count(calls.filter(({ kind }) => kind === 'service').length, 'pod')} and ${count(calls.filter(({ kind }) => kind === 'host-service').length, 'host')}`,
    });
  },
};
