import { apply } from '../../../playbooks/apply.ts';
import { componentVersions } from '../../../src/artifacts/catalog.ts';
import { providers } from '../../../src/providers/index.ts';
import { loadTemplates } from '../../../src/verbs/open/templates.ts';
import type { Cluster } from '../../../src/config/cluster.ts';
import type { Phase, Playbook } from '../../../src/engine/phase.ts';
import { OPERATOR, type Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { normalize } from '../../../src/phases/context/normalize.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { clusterOf, healthy, hosts } from '../preflight/hosts.ts';

export { statesAfter } from '../../helpers/installed-states.ts';

const render = loadTemplates();

/** What phases plan from on three fresh hosts; `spec` is added to the cluster file. */
export function contextOf(spec = '', change: (cluster: Cluster) => Cluster = (cluster) => cluster): Context {
  const facts = Object.fromEntries(Object.entries(hosts).map(([name, address]) => [name, healthy(name, address)]));
  const settled = normalize(change(clusterOf(spec)), facts);
  return {
    intent: { verb: 'apply' },
    cluster: settled.cluster,
    providers,
    facts: settled.facts,
    states: {},
    versions: componentVersions(settled.cluster.kubernetes.version),
    lock: { version: 1, artifacts: [] },
    inventory: { authorities: {}, certificates: {}, secrets: {} },
    now: Date.UTC(2026, 10, 21),
    render,
  };
}

/** The steps that would never start: the hosts work on the first step of each lane whose needs are done. */
export function stuck(steps: readonly Step[]): string[] {
  const done = new Set<string>();
  const laneOf = ({ id, host, lane, concerns = host }: Step): string => (host === OPERATOR ? id : `${host} ${lane} ${concerns}`);
  for (let left = steps; ;) {
    const firsts = new Map(left.toReversed().map((step) => [laneOf(step), step]));
    const next = new Set([...firsts.values()].filter(({ needs }) => needs.every((id) => done.has(id))));
    if (next.size === 0) return left.map(({ id }) => id);
    for (const { id } of next) done.add(id);
    left = left.filter((step) => !next.has(step));
  }
}

/** `apply` with all phases but one left out. */
export const only = ({ id }: Phase<Context>): Playbook<Context, OpenCluster> => ({
  ...apply,
  skip: apply.phases.flatMap((phase) => (phase.id === id ? [] : [phase.id])),
});
