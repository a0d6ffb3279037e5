import { count } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import { DENIED, EXEMPT, FOREIGN_ADDRESS, imageWithheld, NEVER_PULLED, PULLS, UNANSWERED } from './trial.ts';
import { failing, notTried, verdict, warning, type VerifyCheck, type VerifyFinding } from './verify.ts';

/** What a pod that does not start says, and what it points to. */
const signs: readonly (readonly [RegExp, string])[] = [
  [NEVER_PULLED, imageWithheld('image-coredns')],
  [
    /cni|network plugin|failed to set up(?: pod)? network/i,
    'the pod network cannot be set up: check flanneld and /etc/cni/net.d on the host; slipway repair restores deleted files',
  ],
  [
    /: ContainerCreating$/,
    'the kubelet is still starting it: on a slow host, use slipway verify --wait 300; otherwise see journalctl -u kubelet there',
  ],
  [/does not run/, 'see the units check'],
];

function findingOf(node: string, problem: string): VerifyFinding {
  // Nothing is wrong with it, and a pod that would get in takes the place of somebody's.
  if (/OutOfpods/.test(problem))
    return warning(node, 'the node is at its pod limit, so no test pod was started', {
      hint: 'add nodes, or raise the kubelet’s max-pods flag',
    });
  if (problem.startsWith(FOREIGN_ADDRESS))
    return failing(node, problem, { hint: 'check which file comes first in /etc/cni/net.d on the host' });
  const hint = signs.find(([pattern]) => pattern.test(problem))?.[1] ?? 'see the kubelet log: journalctl -u kubelet on the host';
  return failing(node, `no pod starts: ${problem}`, { hint });
}

/** Why there is no trial, by what kubectl has said. */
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
  trial: true,
  run({ trial, cluster, unread }) {
    if (unread.length === 0 && !cluster.hosts.some(isNode)) return notTried('no node is installed yet');
    if (trial.problem === UNANSWERED) return notTried(UNANSWERED);
    if (trial.problem === PULLS) {
      const hint = 'check with your own pods that they start and can reach each other, Services and DNS';
      return verdict([warning([], `${PULLS}, so all checks that need the smoke test are skipped`, { hint })], { message: '' });
    }
    if (trial.observer === undefined) {
      const hint = refusals.find(([pattern]) => pattern.test(trial.evidence ?? ''))?.[1] ?? 'see the API server and etcd checks';
      return verdict([failing([], trial.problem ?? 'the smoke test did not run', { hint, evidence: trial.evidence })], { message: '' });
    }
    const findings = Object.entries(trial.pods).flatMap(([node, { problem }]) => (problem === undefined ? [] : [findingOf(node, problem)]));
    return verdict(findings, { message: `on ${Object.keys(trial.pods).length} of ${count(Object.keys(trial.pods).length, 'node')}` });
  },
};
