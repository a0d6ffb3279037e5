import { TEST_SERVER } from '../../components/test-server.ts';
import { count } from '../../base/words.ts';
import { podNetworkOf, type Setup } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import { DENIED, EXEMPT, FOREIGN_ADDRESS, imageWithheld, NEVER_PULLED, PULLS, UNANSWERED } from './smoke-test.ts';
import { failing, notTried, verdict, warning, type VerifyCheck, type VerifyFinding } from './verify.ts';

/** Status messages of a pod that does not start, each with its hint. */
const signs = (setup: Setup): readonly (readonly [RegExp, string])[] => [
  [NEVER_PULLED, imageWithheld(TEST_SERVER.image)],
  [/cni|network plugin|failed to set up(?: pod)? network/i, `the pod network cannot be set up: ${podNetworkOf(setup).hints.setup}`],
  [
    /: ContainerCreating$/,
    'the kubelet is still starting it: on a slow host, use slipway verify --wait 300; otherwise see journalctl -u kubelet there',
  ],
  [/does not run/, 'see the units check'],
];

function findingOf(setup: Setup, node: string, problem: string): VerifyFinding {
  // A full node is not broken, and a test pod that got in would displace a user's pod.
  if (/OutOfpods/.test(problem))
    return warning(node, 'the node is at its pod limit, so no test pod was started', {
      hint: 'add nodes, or raise the kubelet’s max-pods flag',
    });
  if (problem.startsWith(FOREIGN_ADDRESS))
    return failing(node, problem, { hint: 'check which file comes first in /etc/cni/net.d on the host' });
  const hint = signs(setup).find(([pattern]) => pattern.test(problem))?.[1] ?? 'see the kubelet log: journalctl -u kubelet on the host';
  return failing(node, `no pod starts: ${problem}`, { hint });
}

/** Hints for why the smoke test could not run, matched against kubectl's error. */
const refusals: readonly (readonly [RegExp, string])[] = [
  [DENIED, EXEMPT],
  [
    /failed calling webhook/,
    'that admission webhook does not respond and blocks all new pods: fix its backend, or delete its configuration',
  ],
];

export const pods: VerifyCheck = {
  id: 'pods',
  title: 'A pod starts on every node',
  covers: isNode,
  smokeTest: true,
  run(context) {
    const { smokeTest, cluster, unread } = context;
    if (unread.length === 0 && !cluster.hosts.some(isNode)) return notTried('no node is installed yet');
    if (smokeTest.problem === UNANSWERED) return notTried(UNANSWERED);
    if (smokeTest.problem === PULLS) {
      const hint = 'check with your own pods that they start and can reach each other, Services and DNS';
      return verdict([warning([], `${PULLS}, so all checks that need the smoke test are skipped`, { hint })], { message: '' });
    }
    if (smokeTest.observer === undefined) {
      const hint = refusals.find(([pattern]) => pattern.test(smokeTest.evidence ?? ''))?.[1] ?? 'see the API server and etcd checks';
      return verdict([failing([], smokeTest.problem ?? 'the smoke test did not run', { hint, evidence: smokeTest.evidence })], {
        message: '',
      });
    }
    const findings = Object.entries(smokeTest.pods).flatMap(([node, { problem }]) =>
      problem === undefined ? [] : [findingOf(context, node, problem)],
    );
    return verdict(findings, {
      message: `on ${Object.keys(smokeTest.pods).length} of ${count(Object.keys(smokeTest.pods).length, 'node')}`,
    });
  },
};
