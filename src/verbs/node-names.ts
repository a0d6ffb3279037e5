import * as z from 'zod';
import { plannedHosts, wasRead, type Context } from '../phases/context/context.ts';
import { changeNotes, readNotes, type Notes } from './notes.ts';

export const NAMES: Notes<string> = {
  file: 'names.json',
  schema: z.record(z.string(), z.string()),
  says: 'the node names of hosts that have no name in the cluster file, and slipway apply recreates it',
};

/** As Context.nodeNames. Throws as readNotes. */
export const readNodeNames = (directory: string): Promise<Record<string, string>> => readNotes(directory, NAMES);

/** Notes which nodes the hosts of a run are that told it themselves, where they cannot change it. A name is at one address only: the last. */
export async function noteNodeNames(directory: string, context: Context): Promise<void> {
  const told = plannedHosts(context).filter((host) => !host.named && wasRead(context, host));
  const addresses = new Map(told.map(({ name, address }) => [name, address]));
  await changeNotes(directory, NAMES, (before) => ({
    ...Object.fromEntries(Object.entries(before).filter(([address, name]) => (addresses.get(name) ?? address) === address)),
    ...Object.fromEntries(told.map(({ name, address }) => [address, name])),
  }));
}
