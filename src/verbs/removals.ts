import * as z from 'zod';
import { isNode } from '../components/topology.ts';
import { plannedHosts, type Context } from '../phases/context/context.ts';
import { changeNotes, readNotes, type Notes } from '../pki/notes.ts';

/** The nodes that were removed, by name. etcd has the same record for dead hosts, but restoring older data undoes it. */
export const REMOVALS: Notes<true> = {
  file: 'removed.json',
  schema: z.record(z.string(), z.literal(true)),
  says: 'which hosts were removed, so that a restore does not readmit them',
};

const recordOf = (names: readonly string[]): Record<string, true> => Object.fromEntries(names.map((name) => [name, true]));

/** Throws as readNotes. */
export const readRemovals = async (directory: string): Promise<string[]> => Object.keys(await readNotes(directory, REMOVALS));

/** Throws as changeNotes. */
export const writeRemovals = (directory: string, names: readonly string[]): Promise<void> =>
  changeNotes(directory, REMOVALS, () => recordOf(names));

/** Records that the hosts of a finished run have left the cluster, or that they are part of it. */
export function noteRemovals(directory: string, context: Context, { removed }: { removed: boolean }): Promise<void> {
  const hosts = plannedHosts(context);
  const names = new Set(hosts.map(({ name }) => name));
  return changeNotes(directory, REMOVALS, (before) =>
    removed
      ? { ...before, ...recordOf(hosts.filter(isNode).map(({ name }) => name)) }
      : recordOf(Object.keys(before).filter((name) => !names.has(name))),
  );
}
