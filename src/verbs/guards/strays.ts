import { several } from '../../base/words.ts';
import type { Context } from '../../phases/context/context.ts';
import { knownMembers } from '../../view/members.ts';
import { registeredNodes, strayHint } from '../../view/nodes.ts';
import type { OpenCluster } from '../open/cluster.ts';

/** What the cluster has and the file does not: it stays as it is, and nothing looks after it. */
export interface Strays {
  nodes: readonly string[];
  /** Members of etcd. */
  members: readonly string[];
}

function straysOf(context: Context): Strays {
  const { cluster, facts } = context;
  // A host without a name in the file is known by it only once it was read.
  if (cluster.hosts.some(({ name, named }) => !named && facts[name] === undefined)) return { nodes: [], members: [] };
  const ours = new Set(cluster.hosts.map(({ name }) => name));
  const others = (names: Iterable<string>): string[] => [...names].filter((name) => name !== '' && !ours.has(name)).sort();
  return {
    nodes: others(registeredNodes(context)?.keys() ?? []),
    members: others(knownMembers(context)?.members.map(({ name }) => name) ?? []),
  };
}

export function warnOfStrays(context: Context, { emit }: Pick<OpenCluster, 'emit'>): void {
  for (const warning of strayWarnings(context)) emit({ code: 'warning', ...warning });
}

/** The warnings that they are worth. */
export function strayWarnings(context: Context): { message: string; hint: string }[] {
  const { nodes, members } = straysOf(context);
  const all = [...new Set([...nodes, ...members])].sort();
  if (all.length === 0) return [];
  const what =
    members.length === 0
      ? `${all.length === 1 ? 'is a node' : 'are nodes'}`
      : `${all.length === 1 ? 'is a node or etcd member' : 'are nodes or etcd members'}`;
  return [
    {
      message: `${several(all)} ${what} of the cluster, and not in the cluster file: nothing is done to ${all.length === 1 ? 'it' : 'them'}`,
      hint: strayHint(all),
    },
  ];
}
