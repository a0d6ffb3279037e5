import { groupBy } from '../../base/group.ts';
import { quote } from '../../base/quote.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Desired } from '../../engine/step.ts';
import { CORDONED, registeredNodes } from '../../view/nodes.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { observerOf } from '../nodes.ts';
import { isAway, isDrained } from '../rollout/away.ts';
import { batchOf, beforeTurn } from '../rollout/batches.ts';
import { drainScript } from '../steps/drain.ts';
import { drainStep, readyStep, uncordonStep } from '../steps/step-ids.ts';

/**
 * A kubelet of another minor wants a node without pods; a patch does not.
 *
 * @see https://kubernetes.io/releases/version-skew-policy/#kubelet
 */
export const drainNodes: Phase<Context> = {
  id: 'drain-nodes',
  title: 'Drain nodes',
  summary: 'Drains each node before a minor upgrade of its kubelet, and uncordons it afterwards.',
  plan(context) {
    const observer = observerOf(context);
    const nodes = registeredNodes(context);
    if (!observer || !nodes || !context.upgrading) return [];
    const { force, timeout } = context.upgrading;
    return plannedHosts(context).flatMap((host): Desired[] => {
      const before = beforeTurn(context, host);
      const drained = before !== undefined && isDrained(context, host);
      if (!drained && nodes.get(host.name)?.cordonedByUs !== true) return [];
      const common = { host: observer.name, concerns: host.name, lane: 'api' as const };
      const name = quote(host.name);
      return [
        ...(drained
          ? [
              {
                ...common,
                id: drainStep(observer, host),
                summary: `cordon and drain ${host.name}`,
                action: {
                  kind: 'script' as const,
                  // What somebody else has cordoned stays so afterwards.
                  script: `s_cordoned=$(${KUBECTL} get node ${name} -o jsonpath='{.spec.unschedulable}')
[ "$s_cordoned" = true ] || ${KUBECTL} annotate --overwrite node ${name} ${CORDONED}=upgrade
${drainScript({ node: host.name, force, timeout, kubelet: !isAway(context, host) })}`,
                  progress: true,
                  timeoutSeconds: timeout,
                },
                after: before,
              },
            ]
          : []),
        {
          ...common,
          id: uncordonStep(observer, host),
          summary: `uncordon ${host.name}`,
          action: {
            kind: 'script',
            script: `s_ours=$(${KUBECTL} get node ${name} -o go-template='{{range $k, $v := .metadata.annotations}}{{if eq $k "${CORDONED}"}}yes{{end}}{{end}}')
[ -z "$s_ours" ] || {
  ${KUBECTL} uncordon ${name} && ${KUBECTL} annotate node ${name} ${CORDONED}-
}`,
          },
          after: [readyStep(host)],
        },
      ];
    });
  },
};

/** The nodes whose pods move elsewhere before their turns. */
export const drainedNodes = (context: Context): Host[] =>
  plannedHosts(context).filter((host) => beforeTurn(context, host) !== undefined && isDrained(context, host));

/** Their names, by who is cordoned together. */
export const drainedBatches = (context: Context): string[][] =>
  [...groupBy(drainedNodes(context), (host) => batchOf(context, host)).values()].map((hosts) => hosts.map(({ name }) => name));
