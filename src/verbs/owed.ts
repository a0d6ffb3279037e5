import * as z from 'zod';
import type { Host } from '../config/cluster.ts';
import { plannedHosts, type Context } from '../phases/context/context.ts';
import { changeNotes, readNotes, type Notes } from './notes.ts';
import type { OpenCluster } from './open/cluster.ts';

const debt = z.object({ since: z.iso.datetime(), verb: z.string(), reason: z.string() });
const debts = z.record(z.string(), debt);

/** What a host has not been brought to because it could not be reached. */
export type Debt = z.output<typeof debt>;
/** By the names of the cluster file. */
export type Debts = z.output<typeof debts>;

const OWED: Notes<Debt> = { file: 'owed.json', schema: debts, says: 'which hosts were unreachable in earlier runs' };

/** What hosts are owed by runs that went on without them. Throws as readNotes. */
export const readDebts = (directory: string): Promise<Debts> => readNotes(directory, OWED);

/** Of a host of the cluster file, which may have got its name there since. */
export const debtOf = (debts: Debts, { name, address }: Host): Debt | undefined => debts[name] ?? debts[address];

/** What of an open cluster says who owes what. */
interface Creditor {
  state: Pick<OpenCluster['state'], 'directory'>;
  cluster: OpenCluster['cluster'];
  lock: Pick<OpenCluster['lock'], 'verb'>;
}

/**
 * Notes that the hosts that a run went on without are owed what it did, since the first such run. `paid`: the hosts that it went to have all that they were
 * owed.
 */
export async function noteDebts(
  { state: { directory }, cluster, lock: { verb } }: Creditor,
  context: Context,
  { paid }: { paid: boolean },
): Promise<void> {
  const nameInFile = ({ name }: { name: string }): string =>
    cluster.hosts[context.cluster.hosts.findIndex((host) => host.name === name)]!.name;
  const settled = paid ? plannedHosts(context).map(nameInFile) : [];
  const since = new Date(context.now).toISOString();
  const added = (context.skipped ?? []).map(({ host, error }) => [nameInFile(host), { since, verb, reason: error.message }] as const);
  await changeNotes(directory, OWED, (before) => {
    const kept = cluster.hosts.flatMap((host) => {
      const owed = debtOf(before, host);
      return owed === undefined || settled.includes(host.name) ? [] : [[host.name, owed] as const];
    });
    return { ...Object.fromEntries(added), ...Object.fromEntries(kept) };
  });
}

/** `since 2026-11-30 (slipway apply: connection refused)`. */
export const debtText = ({ since, verb, reason }: Debt): string => `since ${since.slice(0, 10)} (${verb}: ${reason})`;
