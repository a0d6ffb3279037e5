import { groupBy } from '../base/group.ts';
import { waitsFor } from './order.ts';
import type { Plan } from './plan.ts';
import type { Step, StepId } from './step.ts';

/** The rolling update order for one kind of change. */
export interface RolloutOrder {
  /** The name of the change, without its host prefix. */
  kind: string;
  /** Batches of hosts, in update order. */
  hosts: readonly (readonly string[])[];
  /** The effects that users of the cluster notice. */
  effects: readonly string[];
}

/** Derives the order from the steps' dependencies: two hosts are in the same batch when neither waits for the other. */
export function rolloutOrderOf({ steps }: Plan): RolloutOrder[] {
  const byId = new Map(steps.map((step) => [step.id, step]));
  const waits = waitsFor(steps);
  const kinds = groupBy(
    steps.filter(({ change }) => change !== undefined),
    ({ change }) => kindOf(change!),
  );
  return [...kinds].map(([kind, own]) => {
    const known = new Map<StepId, number>();
    /** The number of consecutive changes of this kind that precede a step. */
    const before = (id: StepId): number => {
      const found = known.get(id);
      if (found !== undefined) return found;
      const step = byId.get(id)!;
      const depth = Math.max(0, ...waits.get(id)!.map((each) => before(each) + (follows(step, byId.get(each)!, kind) ? 1 : 0)));
      known.set(id, depth);
      return depth;
    };
    const turns = new Map<number, Set<string>>();
    for (const { id, host } of own) turns.set(before(id), (turns.get(before(id)) ?? new Set()).add(host));
    const hosts = [...turns].sort(([a], [b]) => a - b).map(([, each]) => [...each]);
    return { kind, hosts, effects: [...new Set(own.flatMap(({ effect }) => (effect === undefined ? [] : [effect])))] };
  });
}

const kindOf = (change: string): string => change.slice(change.indexOf('/') + 1);

/** Whether `before` belongs to a change of this kind that the step itself is not part of. */
const follows = (step: Step, before: Step, kind: string): boolean =>
  before.change !== undefined && before.change !== step.change && kindOf(before.change) === kind;
