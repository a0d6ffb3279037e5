import { dependentsOf, waitsFor } from './order.ts';
import type { Plan } from './plan.ts';
import type { Action, Step, StepId } from './step.ts';

/** Typical duration of each kind of step, in seconds. This is an initial estimate, which is corrected during the run. */
const usual: Readonly<Record<Action['kind'], number>> = {
  directory: 0.02,
  file: 0.03,
  link: 0.02,
  user: 0.2,
  sysctl: 0.1,
  package: 8,
  artefact: 1,
  unit: 0.3,
  script: 1.5,
  wait: 8,
  local: 2,
};

/** A script with a timeout, such as a drain, usually does wait. */
const secondsOf = (action: Action): number => (action.kind === 'script' && action.timeoutSeconds ? 10 : usual[action.kind]);

/** The estimated duration of a plan. Parallel work counts once. */
export interface Expectation {
  /** Total seconds. */
  all: number;
  /** Remaining seconds. Assumes that a finished step stays finished. */
  left(hasEnded: (id: StepId) => boolean): number;
}

export function estimateDuration({ steps }: Pick<Plan, 'steps'>): Expectation {
  const waiting = dependentsOf(steps, waitsFor(steps));
  const known = new Map<StepId, number>();
  /** Seconds from the start of a step to the end of its last dependent. */
  const from = (step: Step): number => {
    const found = known.get(step.id);
    if (found !== undefined) return found;
    const seconds = secondsOf(step.action) + Math.max(0, ...(waiting.get(step.id) ?? []).map(from));
    known.set(step.id, seconds);
    return seconds;
  };
  const longest = steps.map((step) => ({ id: step.id, seconds: from(step) })).sort((a, b) => b.seconds - a.seconds);
  let next = 0;
  return {
    all: longest[0]?.seconds ?? 0,
    left(hasEnded) {
      while (next < longest.length && hasEnded(longest[next]!.id)) next++;
      return longest[next]?.seconds ?? 0;
    },
  };
}
