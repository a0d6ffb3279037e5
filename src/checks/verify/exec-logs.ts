import { scriptOf } from '../../base/scripts.ts';
import { count } from '../../base/words.ts';
import { isNode, KUBECTL, KUBECTL_BURST } from '../../components/topology.ts';
import { graceOf } from './trial.ts';
import { failing, notTried, verdict, type VerifyFinding, type VerifyCheck } from './verify.ts';

/** Seconds, unless the verification has more. */
const PATIENCE = 35;
/** The same for one command in a pod. */
const COMMAND = 30;
/** Calls of kubectl. Where no kubelet of a thousand answers, all have ended before the trial is given up. */
const AT_ONCE = 16;

/** The way from the API server to every kubelet, which nothing else uses. */
export const execLogs: VerifyCheck = {
  id: 'exec-logs',
  title: 'kubectl logs and kubectl exec work',
  covers: isNode,
  trial: true,
  work: ({ namespace }, context) =>
    scriptOf('checks/exec-logs', {
      ...{ KUBECTL, NAMESPACE: namespace, BURST: KUBECTL_BURST, AT_ONCE },
      PATIENCE: Math.max(PATIENCE, context.patience),
      COMMAND: Math.max(COMMAND, context.patience, graceOf(context)),
    }),
  run({ trial }) {
    const running = Object.entries(trial.pods).filter(([, { address }]) => address !== undefined);
    if (running.length === 0) return notTried('no pod runs');
    const lines = (trial.work['exec-logs'] ?? '').split('\n');
    const said = (kind: string): string[] => lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(5));
    const hint =
      'the API server must reach port 10250 of the node, and the kubelet must accept its certificate (ClusterRoleBinding slipway:kubelet-api)';
    const logs = new Set(said('logs').map((line) => line.split('/').slice(0, 2).join('/')));
    const errors = said('logs')
      .filter((line) => !line.startsWith('[pod/'))
      .map((line) => ({ line, words: new Set(line.split(/[^\w.-]+/)) }));
    const findings: VerifyFinding[] = running
      .filter(([, { name }]) => !logs.has(`[pod/${name}`))
      .map(([node, { name }]) =>
        failing(node, 'kubectl logs does not work', {
          hint,
          evidence: errors
            .filter(({ words }) => errors.length === 1 || words.has(name) || words.has(node))
            .slice(0, 2)
            .map(({ line }) => line)
            .join('\n'),
        }),
      );
    const [tried, answer = ''] = said('exec').map((line) => /^(\S+) (.*)$/.exec(line)?.slice(1) ?? [])[0] ?? [];
    const on = running.find(([, { name }]) => name === tried)?.[0];
    if (!/CoreDNS-/.test(answer))
      findings.push(failing(on ?? [], 'kubectl exec does not work', { hint, evidence: said('exec').slice(-2).join('\n') }));
    return verdict(findings, { message: `logs from ${count(running.length, 'node')}, exec on ${on ?? 'none'}` });
  },
};
