import { groupBy } from '../../base/group.ts';
import { parseJson } from '../../base/json.ts';
import { several } from '../../base/words.ts';
import { HELD_PODS } from '../../view/held-pods.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { canRunOn, placementSchema, type Placement } from '../../view/placement.ts';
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
  run({ drained, told, ...observed }) {
    const open = [...(registeredNodes(observed)?.values() ?? [])].filter(({ ready, cordoned }) => ready === 'True' && !cordoned);
    const pinned = told
      .flatMap(podIn)
      .filter(({ node, placement }) => drained.includes(node) && !open.some((other) => other.name !== node && canRunOn(placement, other)));
    return [...groupBy(pinned, ({ budget }) => budget)].flatMap(([budget, pods]) => {
      const { allowed } = pods[0]!;
      const stuck = [...groupBy(pods, ({ node }) => node)].flatMap(([node, here]) => (here.length > allowed ? [node] : []));
      if (stuck.length === 0) return [];
      return finding(
        'error',
        `the disruption budget ${budget} lets ${allowed} of its pods be away, and more than that can run on no other node than ${several(stuck)}`,
        'give them a second node (see their nodeSelector, affinity and tolerations), or let more be away',
      );
    });
  },
};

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
