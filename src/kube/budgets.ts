import * as z from 'zod';
import type { Kube } from './client.ts';
import type { Pod } from './objects.ts';
import { resources } from './resources.ts';

const selectorSchema = z.object({
  matchLabels: z.record(z.string(), z.string()).default({}),
  matchExpressions: z.array(z.object({ key: z.string(), operator: z.string(), values: z.array(z.string()).default([]) })).default([]),
});

const budgetSchema = z.object({
  metadata: z.object({ namespace: z.string(), name: z.string() }),
  spec: z.object({ selector: selectorSchema.optional() }),
  status: z.object({ disruptionsAllowed: z.number(), currentHealthy: z.number(), desiredHealthy: z.number(), expectedPods: z.number() }),
});

/** A PodDisruptionBudget. */
export type Budget = z.output<typeof budgetSchema>;

export const listBudgets = (kube: Kube): Promise<Budget[]> => kube.list(resources.podDisruptionBudgets, budgetSchema);

/** The PodDisruptionBudgets that cover a pod. An empty selector selects every pod of its namespace, and a missing one selects none. */
export const budgetsOf = ({ metadata: pod }: Pick<Pod, 'metadata'>, budgets: readonly Budget[]): Budget[] =>
  budgets.filter(({ metadata, spec }) => metadata.namespace === pod.namespace && spec.selector && selects(spec.selector, pod.labels));

function selects({ matchLabels, matchExpressions }: z.output<typeof selectorSchema>, labels: Readonly<Record<string, string>>): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const exists = Object.hasOwn(labels, key);
      const isIn = exists && values.includes(labels[key]!);
      return { In: isIn, NotIn: !isIn, Exists: exists, DoesNotExist: !exists }[operator];
    })
  );
}
