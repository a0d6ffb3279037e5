import { apply } from '../../../playbooks/apply.ts';
import type { ComponentVersions } from '../../../src/artifacts/catalogue.ts';
import type { Facts } from '../../../src/facts/facts.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { contextOf } from '../phases/context.ts';

interface Differences {
  /** Added to the cluster file. */
  spec?: string | undefined;
  facts?: (facts: Facts) => Facts;
  /** What the host is to have instead of the cluster's. */
  versions?: Partial<ComponentVersions>;
}

/** What an installation writes to a host as text, by path. */
export function contentsOf(name: string, { spec, facts = (same) => same, versions }: Differences = {}): Record<string, string> {
  const fresh = contextOf(spec);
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
