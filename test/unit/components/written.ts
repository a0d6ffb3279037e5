import { apply } from '../../../playbooks/apply.ts';
import type { ComponentVersions } from '../../../src/artifacts/catalog.ts';
import type { Cluster } from '../../../src/config/cluster.ts';
import type { Facts } from '../../../src/facts/facts.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { contextOf } from '../phases/context.ts';

export interface Differences {
  /** Added to the cluster file. */
  spec?: string | undefined;
  cluster?: ((cluster: Cluster) => Cluster) | undefined;
  facts?: (facts: Facts) => Facts;
  /** What the host is to have instead of the cluster's. */
  versions?: Partial<ComponentVersions>;
}

/** What an installation writes to a host as text, by path. */
export function contentsOf(name: string, { spec, cluster, facts = (same) => same, versions }: Differences = {}): Record<string, string> {
  const fresh = contextOf(spec, cluster);
  const context = {
    ...fresh,
    facts: { ...fresh.facts, [name]: facts(fresh.facts[name]!) },
    hostVersions: { [name]: { ...fresh.versions, ...versions } },
  };
  return Object.fromEntries(
    makePlan(apply, context, {}).steps.flatMap(({ host, action }) =>
      host === name && action.kind === 'file' && 'text' in action.content ? [[action.path, action.content.text]] : [],
    ),
  );
}
