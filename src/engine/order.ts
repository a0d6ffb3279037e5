import { bug } from '../base/errors.ts';
import { groupBy } from '../base/group.ts';
import { OPERATOR, type Step, type StepId } from './step.ts';

/** The fields that determine a step's order: where it runs and what it depends on. */
export type Ordered = Pick<Step, 'id' | 'host' | 'lane' | 'needs' | 'concerns'>;

/** The host whose work ends when the step fails. */
export const concernOf = ({ concerns, host }: Pick<Step, 'concerns' | 'host'>): string => concerns ?? host;

/** Steps of one lane run sequentially. Local steps are ordered only by their needs, so certificates are issued while artifacts download. */
export function laneOf(step: Ordered): string {
  return step.host === OPERATOR ? step.id : `${step.host} ${step.lane} ${concernOf(step)}`;
}

/** Each step's prerequisites, by id: its needs and the previous step in its lane. */
export function waitsFor(steps: readonly Ordered[]): Map<StepId, readonly StepId[]> {
  const last = new Map<string, StepId>();
  return new Map(
    steps.map((step) => {
      const lane = laneOf(step);
      const before = last.get(lane);
      last.set(lane, step.id);
      return [step.id, before === undefined ? step.needs : [...new Set([before, ...step.needs])]];
    }),
  );
}

/** Each step's dependents, by id. */
export function dependentsOf<S extends Ordered>(steps: readonly S[], waits: ReadonlyMap<StepId, readonly StepId[]>): Map<StepId, S[]> {
  const waiting = new Map<StepId, S[]>();
  for (const step of steps) {
    for (const before of waits.get(step.id)!) {
      const known = waiting.get(before);
      if (known) known.push(step);
      else waiting.set(before, [step]);
    }
  }
  return waiting;
}

/** The steps that can never start, because of a dependency cycle or a missing prerequisite. */
export function unstartableSteps<S extends Ordered>(steps: readonly S[]): S[] {
  const begun = new Set<StepId>();
  /** Blocked lanes and their positions, by the id of the step that they wait for. */
  const halted = new Map<StepId, [lane: readonly S[], at: number][]>();
  const moving = [...groupBy(steps, laneOf).values()].map((lane): [readonly S[], number] => [lane, 0]);
  for (const [lane, from] of moving) {
    for (let at = from; at < lane.length; at++) {
      const { id, needs } = lane[at]!;
      const missing = needs.find((need) => !begun.has(need));
      if (missing !== undefined) {
        if (!halted.has(missing)) halted.set(missing, []);
        halted.get(missing)!.push([lane, at]);
        break;
      }
      begun.add(id);
      for (const waiting of halted.get(id) ?? []) moving.push(waiting);
    }
  }
  return steps.filter(({ id }) => !begun.has(id));
}

/** Throws BUG, naming the cycle or the missing prerequisite, when some of these steps could never start. */
export function assertAcyclic(steps: readonly Ordered[]): void {
  const stuck = new Set(unstartableSteps(steps).map(({ id }) => id));
  if (stuck.size === 0) return;
  const waits = waitsFor(steps);
  const path: StepId[] = [];
  for (let id: StepId | undefined = [...stuck][0]; id !== undefined;) {
    const met = path.indexOf(id);
    if (met >= 0) throw bug(`steps of the plan wait for each other: ${[...path.slice(met), id].join(' waits for ')}`);
    path.push(id);
    id = waits.get(id)?.find((before) => stuck.has(before) || !waits.has(before));
  }
  throw bug(`a step of the plan waits for one that is not planned: ${path.join(' waits for ')}`);
}
