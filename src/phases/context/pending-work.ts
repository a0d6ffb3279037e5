import * as z from 'zod';
import type { Cluster, Host } from '../../config/cluster.ts';
import { plannedHosts, type Context } from './context.ts';
import { changeNotes, readNotes, type Notes } from '../../pki/notes.ts';

const pendingWork = z.object({ since: z.iso.datetime(), verb: z.string(), reason: z.string() });
const pendingByHost = z.record(z.string(), pendingWork);

/** Work that a host missed because it was unreachable. */
export type PendingWork = z.output<typeof pendingWork>;
/** Keyed by the host names in the cluster file. */
export type PendingByHost = z.output<typeof pendingByHost>;

const PENDING: Notes<PendingWork> = { file: 'owed.json', schema: pendingByHost, says: 'which hosts were unreachable in earlier runs' };

/** The pending work of hosts that earlier runs skipped. Throws the errors of readNotes. */
export const readPendingWork = (directory: string): Promise<PendingByHost> => readNotes(directory, PENDING);

/** Also looks up the address, because the host may have been given its name in the cluster file later. */
export const pendingWorkOf = (pendingByHost: PendingByHost, { name, address }: Host): PendingWork | undefined =>
  pendingByHost[name] ?? pendingByHost[address];

interface Run {
  state: { directory: string };
  cluster: Cluster;
  lock: { verb: string };
}

/**
 * Records pending work for the hosts that this run skipped, keeping the date of the first such run. `paid`: the planned hosts are up to
 * date, so their pending work is cleared.
 */
export async function notePendingWork(
  { state: { directory }, cluster, lock: { verb } }: Run,
  context: Context,
  { paid }: { paid: boolean },
): Promise<void> {
  const nameInFile = ({ name }: { name: string }): string =>
    cluster.hosts[context.cluster.hosts.findIndex((host) => host.name === name)]!.name;
  const settled = paid ? plannedHosts(context).map(nameInFile) : [];
  const since = new Date(context.now).toISOString();
  const added = (context.skipped ?? []).map(({ host, error }) => [nameInFile(host), { since, verb, reason: error.message }] as const);
  await changeNotes(directory, PENDING, (before) => {
    const kept = cluster.hosts.flatMap((host) => {
      const pending = pendingWorkOf(before, host);
      return pending === undefined || settled.includes(host.name) ? [] : [[host.name, pending] as const];
    });
    return { ...Object.fromEntries(added), ...Object.fromEntries(kept) };
  });
}

/** `since 2026-11-30 (slipway apply: connection refused)`. */
export const pendingText = ({ since, verb, reason }: PendingWork): string => `since ${since.slice(0, 10)} (${verb}: ${reason})`;
