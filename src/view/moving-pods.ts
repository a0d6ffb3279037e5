import { scriptOf } from '../base/scripts.ts';
import { KUBECTL } from '../components/topology.ts';

/** Prints what `movingPods` reads, of the nodes that are its arguments. */
export const MOVING_PODS = scriptOf('view/moving-pods', { KUBECTL });

/** Pods, as `NAMESPACE/NAME`, that lose something when their nodes are drained. */
export interface MovingPods {
  /** Nobody would start them again. */
  alone: { pod: string; node: string }[];
  /** With an emptyDir on the disk. */
  empty: string[];
  /** With a claim whose volume is on their node. */
  bound: string[];
}

export function movingPods(lines: readonly string[]): MovingPods {
  const words = lines.map((line) => line.split(' '));
  const local = new Set(words.flatMap(([kind, claim]) => (kind === 'local' ? [claim] : [])));
  const of = (wanted: string) => words.flatMap(([kind, node = '', pod = '', claim]) => (kind === wanted ? [{ node, pod, claim }] : []));
  const names = (pods: readonly { pod: string }[]): string[] => [...new Set(pods.map(({ pod }) => pod))];
  return { alone: of('alone'), empty: names(of('empty')), bound: names(of('claim').filter(({ claim }) => local.has(claim))) };
}
