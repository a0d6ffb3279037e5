import * as z from 'zod';
import { plannedHosts, wasRead, type Context } from '../phases/context/context.ts';
import { changeNotes, readNotes, type Notes } from '../pki/notes.ts';

export const NAMES: Notes<string> = {
  file: 'names.json',
  schema: z.record(z.string(), z.string()),
  says: 'the node names of hosts that have no name in the cluster file, and slipway apply recreates it',
};

/** As Context.nodeNames. Throws as readNotes. */
export const readNodeNames = (directory: string): Promise<Record<string, string>> => readNotes(directory, NAMES);

/**
 * Records the node names that unnamed hosts reported in a run, in the state directory where they cannot change them. Each name
 * keeps only its latest address.
 */
export async function noteNodeNames(directory: string, context: Context): Promise<void> {
  const unnamed = plannedHosts(context).filter((host) => !host.named && wasRead(context, host));
  const addresses = new Map(unnamed.map(({ name, address }) => [name, address]));
  await changeNotes(directory, NAMES, (before) => ({
    ...Object.fromEntries(Object.entries(before).filter(([address, name]) => (addresses.get(name) ?? address) === address)),
    ...Object.fromEntries(unnamed.map(({ name, address }) => [address, name])),
  }));
}
