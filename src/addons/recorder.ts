import { identityOf, type ManifestEntry } from '../config/manifests.ts';
import { expires, jobDigest, jobsThatRan, type Change, type Found } from './changes.ts';
import { FIELD_DIGESTS, isCurrent } from './field-digests.ts';
import { uniqueEntries, writeInventory, type Inventory } from './inventory.ts';
import { readLive } from './live.ts';
import type { ObjectSet, Session } from './object-set.ts';

/** A new API server creates its namespaces in its first second. */
const WRITE_SECONDS = 60;

export interface Recorder {
  write(state: Partial<Pick<Inventory, 'digest' | 'pending'>>): Promise<void>;
  /** Notes the expiring Jobs that were started, and returns whether there are any. Unless all were `accepted`, the cluster is asked which. */
  noteJobs(sent: readonly Change[], outcome: { accepted: boolean }): Promise<boolean>;
  forgetJobs(identities: readonly string[]): void;
}

/** Writes the inventory with the objects of the set, beside those that are yet to be pruned. */
export function recorder(session: Session, set: ObjectSet, found: Found): Recorder {
  let { inventory } = found;
  const ran = new Map(inventory.entries.map((entry) => [identityOf(entry), entry.ran]));
  const note = (entry: ManifestEntry): void => void ran.set(identityOf(entry.object), jobDigest(entry));
  const isRecorded = jobsThatRan(set, inventory);
  // An interrupted run may have created a Job without recording it.
  const hasRun = (entry: ManifestEntry): boolean =>
    isRecorded(entry) || isCurrent(found.live.find(entry.object)?.metadata.annotations?.[FIELD_DIGESTS] ?? '', entry);
  set.entries.filter((entry) => expires(entry) && hasRun(entry)).forEach(note);
  return {
    async write(state) {
      const own = set.entries.map(({ object }) => {
        const digest = ran.get(identityOf(object));
        return digest === undefined ? object : { ...object, ran: digest };
      });
      const next = { ...inventory, addon: set.addon, entries: uniqueEntries([...inventory.entries, ...own]), ...state };
      await session.waitUntil(WRITE_SECONDS, async () => {
        inventory = await writeInventory(session, next);
        return true;
      });
    },
    async noteJobs(sent, { accepted }) {
      const jobs = sent.filter(({ entry }) => expires(entry));
      const live = accepted
        ? undefined
        : await readLive(
            session.objects,
            jobs.map(({ entry }) => entry.object),
          );
      const started = jobs.filter((job) => live === undefined || (job.live === undefined && live.find(job.entry.object) !== undefined));
      started.forEach(({ entry }) => note(entry));
      return started.length > 0;
    },
    forgetJobs: (identities) => identities.forEach((identity) => ran.delete(identity)),
  };
}
