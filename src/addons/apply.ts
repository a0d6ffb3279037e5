import { isSlipwayError, reworded, type SlipwayError } from '../base/errors.ts';
import { contentOf, identityOf, type ManifestEntry } from '../config/manifests.ts';
import { orUnavailable } from '../kube/errors.ts';
import { resources } from '../kube/resources.ts';
import { tryInCanary } from './canary.ts';
import { compareSet, type Change, type Found } from './changes.ts';
import { notReady } from './failures.ts';
import { configMapsOf, emptyInventory, readInventories, type Inventory } from './inventory.ts';
import { NO_OBJECTS, readLive } from './live.ts';
import { fieldManagerOf, type ObjectSet, type Session } from './object-set.ts';
import { hasReadiness, readinessOf, type Readiness } from './readiness.ts';
import { recorder } from './recorder.ts';
import { rollBack } from './rollback.ts';
import { sendAll } from './send.ts';
import { unreadyPods, waitForReady } from './wait.ts';

export interface ApplyOptions {
  /** For errors, in words that follow "could not". */
  summary: string;
  /** Which objects must become ready: all that change, those that were ready before, or none. */
  wait: 'all' | 'previously-ready' | 'none';
  timeoutSeconds: number;
  /** How long a request is repeated that is not rejected outright. */
  retrySeconds: number;
  ready?: Readiness | undefined;
  /** ISO 8601. */
  now: string;
}

/**
 * Brings the objects of a set to the cluster, waits until they are ready, and rolls a failed change back. The first installation has nothing to return to,
 * and stays for diagnosis. Safe to interrupt and to repeat. Throws ADDON_FAILED, ADDON_IMMUTABLE or ADDON_NOT_READY.
 */
export async function applySet(session: Session, set: ObjectSet, options: ApplyOptions): Promise<void> {
  return applyOver(session, set, { ...options, found: await readAgain(session, set, options) });
}

/** As applySet, for a template on a cluster that this run creates. Nothing needs to be read, and usually one request does it all. */
export async function createSet(session: Session, set: ObjectSet, options: ApplyOptions): Promise<void> {
  const found = nothingOf(set);
  if (options.wait !== 'all') {
    const inventory = { ...found.inventory, digest: set.digest, entries: set.entries.map(({ object }) => object) };
    const sending = session.objects.apply([...set.entries.map(contentOf), ...configMapsOf(inventory)], fieldManagerOf(set));
    if (await orUnavailable(sending.then(() => true))) return;
  }
  // This repeats what was refused, and corrects an inventory that was accepted without all of its objects.
  return applyOver(session, set, { ...options, found });
}

const nothingOf = (set: ObjectSet): Found => ({ inventory: emptyInventory(set), live: NO_OBJECTS });

async function applyOver(session: Session, set: ObjectSet, { found, ...options }: ApplyOptions & { found: Found }): Promise<void> {
  const { changes, isDue } = compareSet(set, found);
  if (!isDue) return;
  const { digest, pending } = found.inventory;
  const isUpdate = digest !== '';
  if (set.source === 'built-in' && isUpdate && digest !== set.digest)
    await tryInCanary(session, set.entries.map(contentOf), options.summary);

  const record = recorder(session, set, found);
  // The templates of a new cluster are the same in the next run, so they need not be listed first.
  if (changes.length > 0 && (isUpdate || set.source !== 'built-in')) await record.write({ pending: true });
  const sent: Change[] = [];
  const fieldManager = fieldManagerOf(set);
  const sending = sendAll(session, changes, { ...options, fieldManager, onSend: (batch) => sent.push(...batch) });
  const failure = await sending.then(() => undefined, keepAddonError);
  // An expiring Job may be gone before this run ends.
  if (await record.noteJobs(sent, { accepted: failure === undefined })) await record.write({ pending: true });

  const waitOptions = { seconds: options.timeoutSeconds, ready: options.ready ?? readinessOf };
  const fail = async (error: SlipwayError, isOwnFault: boolean): Promise<never> => {
    await record.write({ pending: true });
    if (!isUpdate || !isOwnFault) throw error;
    const result = await rollBack(session, sent, { ...waitOptions, fieldManager, before: found.live });
    throw reworded(error, { message: `${error.message}; ${result}` });
  };
  if (failure !== undefined) return fail(failure, true);

  await restartReaders(session, set, { changes, now: options.now });
  // After a failed run, the objects that it left are unproven too.
  const unproven = pending ? set.entries : changes.map(({ entry }) => entry);
  const awaited = unproven.filter((entry) => isAwaited(entry, found, options));
  const unready = await waitForReady(session, awaited, waitOptions);
  if (unready.length === 0) return record.write({ digest: set.digest, pending: false });
  record.forgetJobs(unready.filter(({ failed }) => failed).map(({ object }) => identityOf(object)));
  const changed = new Set(changes.map(({ entry }) => entry.object));
  const error = notReady(unready, { summary: options.summary, pods: await unreadyPods(session, unready[0]!) });
  return fail(
    error,
    unready.some(({ object }) => changed.has(object)),
  );
}

/** The plan may be minutes old, or made while the API was down. */
async function readAgain(session: Session, set: ObjectSet, { retrySeconds }: ApplyOptions): Promise<Found> {
  let inventory: Inventory | undefined;
  await session.waitUntil(retrySeconds, async () => {
    inventory = (await readInventories(session.kube)).get(set.name);
    return true;
  });
  // New templates are sent in full, whatever is there.
  if (inventory === undefined && set.source === 'built-in') return nothingOf(set);
  return {
    inventory: inventory ?? emptyInventory(set),
    live: await readLive(
      session.objects,
      set.entries.map(({ object }) => object),
    ),
  };
}

function isAwaited({ object }: ManifestEntry, { live }: Found, { wait, ready }: ApplyOptions): boolean {
  if (wait === 'none' || (ready === undefined && !hasReadiness(object))) return false;
  const before = live.find(object);
  return wait === 'all' || (before !== undefined && (ready ?? readinessOf)(before) === undefined);
}

function keepAddonError(error: unknown): SlipwayError {
  if (isSlipwayError(error) && error.code.startsWith('ADDON_')) return error;
  throw error;
}

/** Pods that have read an edited ConfigMap of a built-in add-on would read the restored one minutes later, or never. */
async function restartReaders(
  { kube }: Session,
  set: ObjectSet,
  { changes, now }: { changes: readonly Change[]; now: string },
): Promise<void> {
  if (set.source !== 'built-in' || !changes.some(({ object, overwritten }) => overwritten && object.kind === 'ConfigMap')) return;
  const restart = { spec: { template: { metadata: { annotations: { 'kubectl.kubernetes.io/restartedAt': now } } } } };
  for (const { object } of set.entries.filter((entry) => entry.object.kind === 'Deployment'))
    await kube.patch({ resource: resources.deployments, namespace: object.namespace, name: object.name }, restart);
}
