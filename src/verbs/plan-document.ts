import { API_VERSION } from '../base/api-version.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Diffs } from '../engine/current.ts';
import type { Plan } from '../engine/plan.ts';
import type { Step } from '../engine/step.ts';
import { limitTo } from './open/limit.ts';
import type { PlanDocument } from './plan-schema.ts';

/** The flags that restrict a plan, in normalized form. */
export interface PlanScope {
  limit: readonly string[];
  skipPhase: readonly string[];
  deleteData?: boolean;
}

export function planScope(cluster: Cluster, { limit, skipPhase, deleteData }: PlanScope): PlanScope {
  return { limit: limitTo(cluster, limit) ?? [], skipPhase: [...new Set(skipPhase)].sort(), ...(deleteData && { deleteData }) };
}

/** The document that plan-schema.ts describes. Its steps are the plan's own, not copies. */
export interface PlanToWrite extends Omit<PlanDocument, 'steps'> {
  steps: readonly (Step & { diff?: string })[];
}

/** The plan in its documented format. It includes file contents, but no secrets. */
export function planDocument(plan: Plan, { cluster, diffs, scope }: { cluster: string; diffs: Diffs; scope: PlanScope }): PlanToWrite {
  return {
    apiVersion: API_VERSION,
    kind: 'Plan',
    cluster,
    digest: plan.digest,
    limit: [...scope.limit],
    skipPhase: [...scope.skipPhase],
    ...(scope.deleteData && { deleteData: true }),
    steps: plan.steps.map((one) => (diffs[one.id] === undefined ? one : { ...one, diff: diffs[one.id]! })),
  };
}
