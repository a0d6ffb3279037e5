import { groupBy } from '../../base/group.ts';
import { parseJson } from '../../base/json.ts';
import { several } from '../../base/words.ts';
import { HELD_PODS } from '../../view/held-pods.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { placementSchema, placesFor, type Placement } from '../../view/placement.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** A line for every pod of a budget that lets some go, as `podIn` reads it. jsonpath prints nothing for what a pod has not, and the rest as JSON. */
const PROBE = `${HELD_PODS}s_each_budget | while read -r s_namespace s_name s_allowed s_x s_x s_x s_selector; do
  [ "$s_allowed" != 0 ] || continue
  s_get pods -n "$s_namespace" -l "\${s_selector%,}" --field-selector=status.phase=Running -o jsonpath="{range .items[*]}$s_namespace/$s_name $s_allowed"'{"\\t"}{.spec.nodeName}{"\\t"}{.metadata.ownerReferences[*].kind}{"\\t"}{.spec.nodeSelector}{"\\t"}{.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution}{"\\t"}{.spec.tolerations}{"\\n"}{end}'
done`;

/**
 * A budget lets the next pod go when the one in the place of the last is ready, which it never is where no other node may have it: a drain gets as far as the
 * budget allows at once. Between two drains the node takes pods again, so that each begins as the first.
 */
export const pinnedPods: UpgradeCheck = {
  id: 'pinned-pods',
  title: 'Pods under a disruption budget have another node to go to',
  probe: PROBE,
  run({ drained, batches, told, ...observed }) {
    const nodes = registeredNodes(observed);
    const pods = told
      .flatMap(podIn)
      .filter(({ node }) => drained.includes(node))
      .map((pod) => ({ ...pod, places: placesFor(pod.placement, nodes) }));
    return [...groupBy(pods, ({ budget }) => budget)].flatMap(([budget, held]) => {
      const what = `the disruption budget ${budget} lets ${held[0]!.allowed} of its pods be away, and more than that can run on no other node than`;
      const alone = [...new Set(held.map(({ node }) => node))].flatMap((node) => stuckAmong([node], held));
      if (alone.length > 0)
        return finding(
          'error',
          `${what} ${several(alone)}`,
          'give them a second node (see their nodeSelector, affinity and tolerations), or let more be away',
        );
      const together = batches.flatMap((batch) => stuckAmong(batch, held));
      if (together.length === 0) return [];
      return finding('error', `${what} ${several(together)}, which are drained at once`, 'take one node at a time: --max-unavailable 1');
    });
  },
};

/** Of nodes that are cordoned together. One that gets empty has its turn and takes pods again: they are stuck if the budget can be used up before any is. */
function stuckAmong(batch: readonly string[], pods: readonly { node: string; allowed: number; places: readonly string[] }[]): string[] {
  const pinned = pods.filter(({ node, places }) => batch.includes(node) && places.every((place) => batch.includes(place)));
  const nodes = [...new Set(pinned.map(({ node }) => node))];
  if (nodes.length === 0) return [];
  if (nodes.length < batch.length) return stuckAmong(nodes, pinned);
  return pinned.length - nodes.length >= pinned[0]!.allowed ? nodes : [];
}

function podIn(line: string): { budget: string; allowed: number; node: string; placement: Placement }[] {
  const [head = '', node = '', owners = '', selector, affinity, tolerations] = line.split('\t');
  const [budget = '', allowed] = head.split(' ');
  const placement = parseJson(
    `{"nodeSelector":${selector || '{}'},"affinity":${affinity || '{}'},"tolerations":${tolerations || '[]'}}`,
    placementSchema,
  );
  // Nobody evicts the pods of a DaemonSet.
  return placement === undefined || owners.includes('DaemonSet') ? [] : [{ budget, allowed: Number(allowed), node, placement }];
}
