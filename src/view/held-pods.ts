import { scriptOf } from '../base/scripts.ts';
import { KUBECTL } from '../components/topology.ts';

/** Shell functions, of which `s_held` prints what `heldPods` reads: see the script. */
export const HELD_PODS = scriptOf('view/held-pods', { KUBECTL });

/** A pod that may not be evicted at the moment, and the disruption budget that says so. */
export interface HeldPod {
  node: string;
  pod: string;
  budget: string;
  /** Healthy pods that the budget wants, how many there are, and of how many. */
  wanted: number;
  healthy: number;
  counted: number;
}

export const heldPods = (lines: readonly string[]): HeldPod[] =>
  lines.flatMap((line) => {
    const [, node, pod, name, ...counts] = /^(\S+) ([^\s/]+\/\S+) (\S+) (\d+) (\d+) (\d+)$/.exec(line) ?? [];
    if (node === undefined) return [];
    const [wanted, healthy, counted] = counts.map(Number) as [number, number, number];
    return [{ node, pod: pod!, budget: `${pod!.split('/')[0]!}/${name!}`, wanted, healthy, counted }];
  });
