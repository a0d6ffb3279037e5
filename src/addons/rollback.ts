import { nameOf } from '../config/manifests.ts';
import { isKubeError } from '../kube/errors.ts';
import { isJob, type Change } from './changes.ts';
import { dataIn } from './data.ts';
import type { LiveObjects } from './live.ts';
import { refOf, type Session } from './object-set.ts';
import { previousOf } from './previous.ts';
import { hasReadiness } from './readiness.ts';
import { waitForReady, type WaitOptions } from './wait.ts';

interface RollbackOptions extends WaitOptions {
  fieldManager: string;
  /** The cluster before the changes. */
  before: LiveObjects;
}

/**
 * Restores the changed objects and deletes the created ones. Objects that can hold user data stay, and so do Jobs, which must not run twice. Returns the
 * result in words.
 */
export async function rollBack(session: Session, changes: readonly Change[], options: RollbackOptions): Promise<string> {
  const { fieldManager, before, ready } = options;
  const reversible = changes.filter(({ entry }) => !isJob(entry));
  const previous = reversible.flatMap(({ live, object }) => (live === undefined ? [] : previousOf(live, object, fieldManager)));
  const created = reversible.filter(
    ({ live, entry, object, cause }) =>
      live === undefined && cause === 'changed' && !before.isUnknown(entry.object) && dataIn(object) === undefined,
  );
  if (previous.length + created.length === 0) return 'there was nothing to roll back';
  session.progress('rolling back');
  try {
    // First, because a new webhook without a backend can block all other requests.
    const { found } = await session.objects.read(created.map(({ entry }) => entry.object));
    await session.objects.delete(found.map(refOf).toReversed());
    await session.objects.apply(previous, fieldManager);
  } catch (error) {
    if (!isKubeError(error)) throw error;
    return `the rollback failed too (${error.evidence?.split('\n')[0] ?? error.message})`;
  }
  const wereReady = reversible.filter(({ entry, live }) => live !== undefined && hasReadiness(entry.object) && ready(live) === undefined);
  const [unready] = await waitForReady(
    session,
    wereReady.map(({ entry }) => entry),
    options,
  );
  return `the change was rolled back${unready === undefined ? '' : `, but ${nameOf(unready.object)} is still not ready`}`;
}
