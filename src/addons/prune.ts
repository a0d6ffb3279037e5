import { SlipwayError } from '../base/errors.ts';
import { andMore, FEW } from '../base/words.ts';
import { identityOf, nameOf } from '../config/manifests.ts';
import type { LiveObject } from '../kube/batches.ts';
import { deleteInventory, readInventories, uniqueEntries, writeInventory, type Inventory } from './inventory.ts';
import { readLive } from './live.ts';
import { refOf, type Session } from './object-set.ts';
import { beforeOperators, isCreatedBy, type Pruning } from './pruning.ts';

const FINALIZER_SECONDS = 60;

export interface PruneOptions {
  pruning: Pruning;
  /** The add-on was removed, so an empty inventory is deleted. */
  isRemoved: boolean;
  /** This run also deletes objects of another add-on, which may include an operator. */
  operatorsLeave: boolean;
}

/** Deletes what the plan has listed and nothing else, then updates the inventory. Throws ADDON_FAILED. */
export async function pruneSet(session: Session, planned: Inventory, { pruning, isRemoved, operatorsLeave }: PruneOptions): Promise<void> {
  await deleteObjects(session, planned, { planned: pruning.deleted, operatorsLeave });
  // The apply step has written it since the plan was made.
  const inventory = (await readInventories(session.kube)).get(planned.name);
  if (inventory === undefined) return;
  const dropped = new Set(pruning.dropped.map(identityOf));
  const entries = uniqueEntries([...planned.entries, ...inventory.entries]).filter((entry) => !dropped.has(identityOf(entry)));
  if (isRemoved && entries.length === 0) await deleteInventory(session, inventory);
  // Without a digest, an add-on that returns is applied in full.
  else await writeInventory(session, { ...inventory, entries, ...(isRemoved ? { digest: '', pending: false } : {}) });
}

/** Deletes the objects that the inventory's add-on still owns. Throws ADDON_FAILED. */
export async function deleteObjects(
  session: Session,
  inventory: Inventory,
  { planned, operatorsLeave }: { planned: readonly LiveObject[]; operatorsLeave: boolean },
): Promise<void> {
  const live = await readLive(session.objects, planned.map(refOf));
  const unknown = planned.map(refOf).filter(live.isUnknown);
  if (unknown.length > 0)
    throw failed(`the API of ${andMore(unknown.map(nameOf), FEW)} does not respond`, 'run the command again when it does');
  // An object that was recreated or given up since the plan is no longer ours.
  const deleted = planned.filter((object) => {
    const now = live.find(refOf(object));
    return now?.metadata.uid === object.metadata.uid && isCreatedBy(inventory, now);
  });
  const first = beforeOperators(deleted, operatorsLeave);
  let left = first.map(refOf);
  await session.objects.delete(left);
  const areGone = await session.waitUntil(FINALIZER_SECONDS, async () => {
    const { found, unknown: unread } = await session.objects.read(left);
    left = [...found.map(refOf), ...unread];
    return left.length === 0;
  });
  if (!areGone)
    throw failed(
      `finalizers hold ${andMore(left.map(nameOf), FEW)}`,
      'nothing else is pruned while these exist, because their operator might be deleted too. Check their metadata.finalizers, and delete what still uses them',
    );
  const gone = new Set(first);
  await session.objects.delete(deleted.filter((object) => !gone.has(object)).map(refOf));
}

const failed = (why: string, hint: string): SlipwayError =>
  new SlipwayError(`could not prune the add-on: ${why}`, { code: 'ADDON_FAILED', category: 'failed', hint });
