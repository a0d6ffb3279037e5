import type { Diffs } from '../../engine/current.ts';
import type { Plan } from '../../engine/plan.ts';
import type { Context } from '../context/context.ts';
import { diffFor, wantedSets } from './compare.ts';
import { applyAddon, type ApplyParameters } from './tasks.ts';

/** What the plan's steps change in the objects of add-ons, by step id. */
export function addonDiffs({ steps }: Plan, context: Context): Diffs {
  const diffs = steps.flatMap(({ id, action }): [string, string][] => {
    if (action.kind !== 'local' || action.task !== applyAddon.name) return [];
    return [[id, diffFor(context, wantedSets(context).get((action.parameters as ApplyParameters).set)!)]];
  });
  return Object.fromEntries(diffs.filter(([, diff]) => diff !== ''));
}
