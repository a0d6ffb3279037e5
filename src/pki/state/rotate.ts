import { isSecret, type Rotatable } from '../rotation.ts';
import type { Cas } from './cas.ts';
import { advanceSecret, regenerateSecret, type Generate } from './secrets.ts';
import type { Store } from './store.ts';

interface Advance {
  names: ReadonlySet<Rotatable>;
  /** Secrets that are derived from the rotated ones, by name. */
  documents: ReadonlyMap<string, Generate>;
}

/** Moves CAs and secrets to the next stage of their rotation, all or none. */
export async function advanceRotation(store: Store, cas: Cas, { names, documents }: Advance): Promise<void> {
  await store.lockUnchanged();
  const before = store.inventory;
  try {
    for (const name of names) await (isSecret(name) ? advanceSecret(store, name) : cas.advance(name));
    for (const [name, generate] of documents) await regenerateSecret(store, name, generate);
    await store.save();
  } catch (error) {
    store.inventory = before;
    throw error;
  }
  for (const name of names) if (!isSecret(name)) cas.withdrawOffer(name);
  await store.prune(before);
}

/** Records that all hosts have reached the current stage of a rotation. */
export async function settleRotation(store: Store, cas: Cas, name: Rotatable): Promise<void> {
  await store.lockUnchanged();
  const { inventory } = store;
  const part = isSecret(name) ? 'secrets' : 'authorities';
  const record = isSecret(name) ? inventory.secrets[name]! : cas.recordOf(name);
  await store.replace({
    ...inventory,
    [part]: { ...inventory[part], [name]: { ...record, other: { ...record.other, settled: store.now() } } },
  });
}
