import { several } from '../../base/words.ts';
import type { Context } from '../../phases/context/context.ts';
import { knownMembers } from '../../view/members.ts';
import { registeredNodes, unmanagedHint } from '../../view/nodes.ts';
import type { CheckTools } from '../tools.ts';

/** Nodes and etcd members that are in the cluster but not in the cluster file. Slipway leaves them unchanged. */
export interface UnmanagedNodes {
  nodes: readonly string[];
  /** Names of etcd members. */
  members: readonly string[];
}

function unmanagedNodesOf(context: Context): UnmanagedNodes {
  const { cluster, facts } = context;
  // If the cluster file does not name a host, its name is unknown until the host has been read.
  if (cluster.hosts.some(({ name, named }) => !named && facts[name] === undefined)) return { nodes: [], members: [] };
  const ours = new Set(cluster.hosts.map(({ name }) => name));
  const others = (names: Iterable<string>): string[] => [...names].filter((name) => name !== '' && !ours.has(name)).sort();
  return {
    nodes: others(registeredNodes(context)?.keys() ?? []),
    members: others(knownMembers(context)?.members.map(({ name }) => name) ?? []),
  };
}

export function warnOfUnmanagedNodes(context: Context, { emit }: Pick<CheckTools, 'emit'>): void {
  for (const warning of unmanagedWarnings(context)) emit({ code: 'warning', ...warning });
}

export function unmanagedWarnings(context: Context): { message: string; hint: string }[] {
  const { nodes, members } = unmanagedNodesOf(context);
  const all = [...new Set([...nodes, ...members])].sort();
  if (all.length === 0) return [];
  const what =
    members.length === 0
      ? `${all.length === 1 ? 'is a node' : 'are nodes'}`
      : `${all.length === 1 ? 'is a node or etcd member' : 'are nodes or etcd members'}`;
  return [
    {
      message: `${several(all)} ${what} of the cluster, and not in the cluster file: nothing is done to ${all.length === 1 ? 'it' : 'them'}`,
      hint: unmanagedHint(all),
    },
  ];
}
