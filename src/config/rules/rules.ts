import type { Cluster } from '../cluster.ts';
import type { Path, Problem } from '../problem.ts';
import type { ClusterFile } from '../schema.ts';
import { addonRules } from './addons.ts';
import { flagRules } from './flags.ts';
import { hostRules } from './hosts.ts';
import { networkRules } from './network.ts';
import { nodeRules } from './nodes.ts';
import { providerRules } from './providers.ts';
import { roleRules } from './roles.ts';
import type { Rule } from './rule.ts';
import { serviceRules } from './services.ts';

const RULES: readonly Rule[] = [
  ...hostRules,
  ...roleRules,
  ...nodeRules,
  ...networkRules,
  ...providerRules,
  ...serviceRules,
  ...addonRules,
  ...flagRules,
];

/** `unreadable` lists the paths that failed the schema. Rules that need them are skipped. */
export function checkRules(cluster: Cluster, file: ClusterFile, unreadable: readonly Path[] = []): Problem[] {
  const topics = unreadable.map(topicOf);
  return RULES.filter((rule) => !rule.needs.some((need) => topics.some((topic) => covers(topic, need) || covers(need, topic)))).flatMap(
    (rule) => rule.check(cluster, file),
  );
}

/** `spec.hosts[3].roles[0]` gives `hosts.roles`. */
function topicOf(path: Path): string {
  return path.filter((part) => typeof part === 'string' && part !== 'spec').join('.');
}

function covers(outer: string, inner: string): boolean {
  return outer === '' || inner === outer || inner.startsWith(`${outer}.`);
}
