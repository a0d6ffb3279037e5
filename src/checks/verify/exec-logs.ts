import { scriptOf } from '../../base/scripts.ts';
import { count } from '../../base/words.ts';
import { TEST_SERVER } from '../../components/test-server.ts';
import { isNode, KUBECTL, KUBECTL_BURST } from '../../components/topology.ts';
import { graceOf } from './smoke-test.ts';
import { failing, notTried, verdict, type VerifyFinding, type WorkloadCheck } from './verify.ts';

/** The timeout in seconds, unless the verification's is longer. */
const PATIENCE = 35;
/** The same for one command in a pod. */
const COMMAND = 30;
/** Concurrent kubectl calls. Even if none of a thousand kubelets responds, all calls finish before the smoke test times out. */
const AT_ONCE = 16;

/** Tests the connection from the API server to every kubelet, which no other check uses. */
export const execLogs: WorkloadCheck = {
  id: 'exec-logs',
  title: 'kubectl logs and kubectl exec work',
  covers: isNode,
  smokeTest: true,
  async work({ namespace, pods, shell }, context) {
    if (pods.length === 0) return notTried('no pod runs');
    const script = scriptOf('checks/exec-logs', {
      ...{ KUBECTL, NAMESPACE: namespace, PODS: pods.map(({ name }) => name).join('\n'), BURST: KUBECTL_BURST, AT_ONCE },
      PATIENCE: Math.max(PATIENCE, context.patience),
      COMMAND: Math.max(COMMAND, context.patience, graceOf(context)),
    });
    const lines = (await shell(script)).split('\n');
    const said = (kind: string): string[] => lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(5));
    const hint =
      'the API server must reach port 10250 of the node, and the kubelet must accept its certificate (ClusterRoleBinding slipway:kubelet-api)';
    const logs = new Set(said('logs').map((line) => line.split('/').slice(0, 2).join('/')));
    const errors = said('logs')
      .filter((line) => !line.startsWith('[pod/'))
      .map((line) => ({ line, words: new Set(line.split(/[^\w.-]+/)) }));
    const findings: VerifyFinding[] = pods
      .filter(({ name }) => !logs.has(`[pod/${name}`))
      .map(({ name, node }) =>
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
    const on = pods.find(({ name }) => name === tried)?.node;
    if (!TEST_SERVER.version.test(answer))
      findings.push(failing(on ?? [], 'kubectl exec does not work', { hint, evidence: said('exec').slice(-2).join('\n') }));
    return verdict(findings, { message: `logs from ${count(pods.length, 'node')}, exec on ${on ?? 'none'}` });
  },
};
