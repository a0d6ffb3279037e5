import { count } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import { DENIED, EXEMPT, FOREIGN_ADDRESS, imageWithheld, NEVER_PULLED, PULLS, UNANSWERED } from './trial.ts';
import { failing, notTried, verdict, warning, type VerifyCheck, type VerifyFinding } from './verify.ts';

/** What a pod that does not start says, and what it points to. */
const signs: readonly (readonly [RegExp, string])[] = [
  [NEVER_PULLED, imageWithheld('image-coredns')],
  [
    /cni|network plugin|failed to set up(?: pod)? network/i,
    'the pod network cannot be set up: look at flanneld and /etc/cni/net.d on the host; slipway repair puts back what was deleted',
  ],
  [
    /: ContainerCreating$/,
    'its kubelet is at work on it: on a host that is only slow, slipway verify --wait 300 gives it time; else see journalctl -u kubelet there',
  ],
  [/does not run/, 'look at what the units check says'],
];

function findingOf(node: string, problem: string): VerifyFinding {
  // Nothing is wrong with it, and a pod that would get in takes the place of somebody's.
  if (/OutOfpods/.test(problem))
    return warning(node, 'it has as many pods as its kubelet takes, so none was tried there', {
      hint: 'more nodes make room, or the kubelet’s flag max-pods',
    });
  if (problem.startsWith(FOREIGN_ADDRESS))
    return failing(node, problem, { hint: 'check which file comes first in /etc/cni/net.d on the host' });
  const hint = signs.find(([pattern]) => pattern.test(problem))?.[1] ?? 'the kubelet says why: journalctl -u kubelet on the host';
  return failing(node, `no pod starts: ${problem}`, { hint });
}

/** Why there is no trial, by what kubectl has said. */
const refusals: readonly (readonly [RegExp, string])[] = [
  [DENIED, EXEMPT],
  [
    /failed calling webhook/,
    'that admission webhook does not answer, and lets no pod in meanwhile: mend its backend, or delete its configuration',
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
      const hint = 'see with pods of your own that they start, and reach each other, Services and DNS';
      return verdict([warning([], `${PULLS}, so all checks that need the trial are left out`, { hint })], { message: '' });
    }
    if (trial.observer === undefined) {
      const hint =
        refusals.find(([pattern]) => pattern.test(trial.evidence ?? ''))?.[1] ?? 'look at what the checks of the API server and etcd say';
      return verdict([failing([], trial.problem ?? 'there is no trial', { hint, evidence: trial.evidence })], { message: '' });
    }
    const findings = Object.entries(trial.pods).flatMap(([node, { problem }]) => (problem === undefined ? [] : [findingOf(node, problem)]));
    return verdict(findings, { message: `on ${Object.keys(trial.pods).length} of ${count(Object.keys(trial.pods).length, 'node')}` });
  },
};
