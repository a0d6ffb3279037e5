import { scriptOf } from '../../base/scripts.ts';
import { list } from '../../base/words.ts';
import { KUBECTL } from '../../components/topology.ts';
import { HELD_PODS } from '../../view/held-pods.ts';

export interface DrainOptions {
  node: string;
  /** Pods without a controller are deleted too, and disruption budgets are not asked. */
  force: boolean;
  /** How long pods may take to leave, in seconds. */
  timeout: number;
  /** Whether anybody on the host says that a pod has ended. */
  kubelet: boolean;
  /** The host is being removed: its pods do not outlast that. */
  leaving?: boolean;
}

/**
 * Shell text that cordons a node and evicts its pods. What holds pods back is said as soon as it does, and when it failed also what else is
 * left there. kubectl's own words about a budget do not name it.
 */
export function drainScript({ node, force, timeout, kubelet, leaving }: DrainOptions): string {
  const flags = [
    '--ignore-daemonsets',
    '--delete-emptydir-data',
    `--timeout=${timeout}s`,
    ...(force ? ['--force', '--disable-eviction'] : []),
    // Such pods are deleted with their node, or when its kubelet is back.
    ...(kubelet ? [] : ['--skip-wait-for-delete-timeout=1']),
    // A finalizer may keep a pod for ever that has ended.
    ...(kubelet && force ? ['--skip-wait-for-delete-timeout=30'] : []),
    // That counts from the end of their grace period, which a node that may come back leaves them. Never 0: a StatefulSet would start another at once.
    ...(!kubelet && (force || leaving) ? ['--grace-period=1'] : []),
  ];
  return (
    HELD_PODS +
    scriptOf('phases/drain', {
      KUBECTL,
      NODE: node,
      FLAGS: flags,
      KUBELET: kubelet ? 'yes' : '',
      HELD,
      ALONE,
      ENDING,
      AWAITED,
      KEPT,
      FAILED,
    })
  );
}

const HELD = 'cannot be evicted: the PodDisruptionBudget';
const ALONE = 'has no controller to recreate it on another node';
const ENDING = 'should have terminated by';
const KEPT = 'has terminated, but is held by its finalizers:';
const AWAITED = 'may still run on a node that is not ready; its grace period ends at';
/** The API server's own words, which kubectl has behind the pod and its namespace. */
const DOUBLED = 'has more than one PodDisruptionBudget';
const FAILED = ' was not drained, and stays cordoned:';

/** What a drain that failed printed: the lines that name what is left, and what to do about it. Undefined: it is no drain's. */
export function explainDrain(evidence: string): { evidence: string; hint: string; code: string } | undefined {
  const [whole, node, left = ''] = new RegExp(`^(\\S+)${FAILED}$([^]*)`, 'm').exec(evidence) ?? [];
  if (whole === undefined) return undefined;
  const doubled = [...evidence.matchAll(new RegExp(`pods/"(\\S+)" -n "(\\S+)": This pod ${DOUBLED}`, 'g'))].map(
    ([, pod, namespace]) => `${namespace!}/${pod!} ${DOUBLED}, and Kubernetes evicts no such pod`,
  );
  const lines = [...new Set([...doubled, ...left.trim().split('\n')])].filter((line) => line !== '');
  const some = (words: string): boolean => lines.some((line) => line.includes(words));
  const ways = [
    ...(some(DOUBLED) ? ['give each pod only one PodDisruptionBudget (kubectl get pdb -A -o wide shows their selectors)'] : []),
    ...(some(HELD) ? ['make the PodDisruptionBudgets allow it (add replicas, or relax them)'] : []),
    ...(some(ALONE) ? ['delete the pods that have no controller'] : []),
    ...(some(ENDING) ? ['give them longer (--timeout; for an upgrade, --drain-timeout)'] : []),
    ...(some(KEPT) ? ['remove those finalizers, if no controller is left to do so'] : []),
    ...(some(AWAITED) ? ['wait until their grace period ends'] : []),
  ];
  const forced = [
    ...(some(AWAITED) ? ['gives them one second to terminate'] : []),
    ...(some(KEPT) ? ['waits only half a minute for a pod whose grace period has ended'] : []),
    ...([DOUBLED, HELD, ALONE, AWAITED, KEPT].some(some) ? ['deletes pods without a controller', 'ignores PodDisruptionBudgets'] : []),
  ];
  const force = forced.length > 0 ? `, or add --force, which ${list(forced)}` : '';
  return {
    evidence: lines.length > 0 ? lines.join('\n') : [...new Set(evidence.slice(0, evidence.indexOf(whole)).trim().split('\n'))].join('\n'),
    hint:
      `${node} stays cordoned, and nothing else was done to it: ${ways.join('; ') || 'fix the reported problem'}, then run the same command again` +
      `${force}; kubectl uncordon ${node} makes it schedulable again instead`,
    code: 'DRAIN_FAILED',
  };
}
