import * as z from 'zod';
import type { Node, Nodes } from './nodes.ts';

const requirements = z.array(z.object({ key: z.string(), operator: z.string(), values: z.array(z.string()).default([]) })).default([]);
const word = z.string().default('');

/** The fields of a pod's spec that restrict which nodes it may run on. `affinity` is the required part of nodeAffinity. */
export const placementSchema = z.object({
  nodeSelector: z.record(z.string(), z.string()),
  affinity: z.object({ nodeSelectorTerms: z.array(z.object({ matchExpressions: requirements, matchFields: requirements })).optional() }),
  tolerations: z.array(z.object({ key: word, operator: word, value: word, effect: word })),
});
export type Placement = z.output<typeof placementSchema>;

/** The same fields where a pod's spec has them. */
export const podPlacementSchema = z.object({
  nodeSelector: placementSchema.shape.nodeSelector.default({}),
  affinity: z
    .object({
      nodeAffinity: z.object({ requiredDuringSchedulingIgnoredDuringExecution: placementSchema.shape.affinity.optional() }).optional(),
    })
    .optional(),
  tolerations: placementSchema.shape.tolerations.default([]),
});

/**
 * Whether the scheduler would consider a node, ignoring its free resources and its other pods.
 * @see https://kubernetes.io/docs/concepts/scheduling-eviction/assign-pod-node/
 * @see https://kubernetes.io/docs/concepts/scheduling-eviction/taint-and-toleration/
 */
function canRunOn({ nodeSelector, affinity, tolerations }: Placement, node: Pick<Node, 'name' | 'labels' | 'taints'>): boolean {
  const labels = labelsOf(node);
  const isTolerated = (taint: string): boolean => {
    const [key, value, effect] = taint.split(/[=:]/);
    return (
      effect === 'PreferNoSchedule' ||
      tolerations.some(
        (one) => ['', key].includes(one.key) && ['', effect].includes(one.effect) && (one.operator === 'Exists' || one.value === value),
      )
    );
  };
  return (
    Object.entries(nodeSelector).every(([key, value]) => labels.get(key) === value) &&
    node.taints.every(isTolerated) &&
    matchesAffinity(affinity, node)
  );
}

const labelsOf = ({ labels }: Pick<Node, 'labels'>): Map<string, string> =>
  new Map(labels.map((label) => label.split('=') as [string, string]));

/** Whether a node meets the required node affinity of a pod or a volume. */
export function matchesAffinity({ nodeSelectorTerms }: Placement['affinity'], node: Pick<Node, 'name' | 'labels'>): boolean {
  const labels = labelsOf(node);
  return (
    nodeSelectorTerms?.some(
      ({ matchExpressions, matchFields }) =>
        matchExpressions.every((one) => meets(one, labels.get(one.key))) && matchFields.every((one) => meets(one, node.name)),
    ) ?? true
  );
}

/** The names of the nodes that would take such a pod now. */
export const schedulableNodes = (placement: Placement, nodes: Nodes | undefined): string[] =>
  [...(nodes?.values() ?? [])]
    .filter((node) => node.ready === 'True' && !node.cordoned && canRunOn(placement, node))
    .map(({ name }) => name);

function meets({ operator, values }: z.output<typeof requirements>[number], value: string | undefined): boolean {
  const isListed = value !== undefined && values.includes(value);
  const answers: Record<string, boolean> = {
    In: isListed,
    NotIn: !isListed,
    Exists: value !== undefined,
    DoesNotExist: value === undefined,
    Gt: Number(value) > Number(values[0]),
    Lt: Number(value) < Number(values[0]),
  };
  return answers[operator] === true;
}
