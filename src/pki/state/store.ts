import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isSlipwayError } from '../../base/errors.ts';
import { tryReplacing } from '../../base/writable.ts';
import type { Cipher } from '../cipher.ts';
import { formatInventory, parseInventory } from '../inventory.ts';
import { lockDirectory } from '../lock.ts';
import { makePrivateDirectory, removeTemporaryFiles, writePrivateFile } from '../private-files.ts';
import {
  stateChangedError,
  examine,
  filesOf,
  INVENTORY,
  readChecked,
  readInventory,
  readKeyFile,
  removeStateFile,
  sealFiles,
  unwritable,
  writeStateFile,
} from '../state-files.ts';
import type { Inventory } from '../types.ts';

export interface StateOptions {
  /** metadata.name of the cluster file. */
  cluster: string;
  /** Milliseconds since 1970; default: the machine's clock. */
  now?: () => number;
  /** For an encrypted directory. */
  cipher?: Cipher | undefined;
}

/** The files, inventory and lock of an open state directory, which all parts of `State` share. File names are relative to the directory. */
export interface Store {
  readonly directory: string;
  readonly cluster: string;
  readonly now: () => number;
  readonly warnings: readonly string[];
  /** The inventory in memory; `save` writes it. */
  inventory: Inventory;
  cipher: Cipher | undefined;
  /** Reads a file and checks its digest. */
  read(name: string, sha256: string): Promise<Buffer>;
  write(name: string, bytes: string | Buffer): Promise<void>;
  /** Takes the lock. `changed`: another process has changed the inventory since it was read, and it was read again. */
  acquire(): Promise<{ changed: boolean }>;
  /** Like `acquire`, for a caller that accepts such a change. */
  lock(): Promise<{ changed: boolean }>;
  /** Like `acquire`, but throws STATE_CHANGED after such a change, because the caller planned with the old inventory. */
  lockUnchanged(): Promise<void>;
  claim(): Promise<void>;
  /** Writes the inventory. Callers that arrive during a write share the next one. */
  save(): Promise<void>;
  /** Saves a new inventory, and deletes the files that only the old one lists. */
  replace(next: Inventory): Promise<void>;
  /** Deletes the files that `before` lists and the current inventory does not. */
  prune(before: Inventory): Promise<void>;
  /** Adopts an inventory that is already on disk. */
  load(text: string): void;
  /** Runs changes one at a time, so that two callers never create the same thing. */
  serially<T>(change: () => Promise<T>): Promise<T>;
  close(): Promise<void>;
}

interface HeldLock {
  changed: boolean;
  release: () => Promise<void>;
}

export async function openStore(directory: string, { cluster, now = Date.now, cipher }: StateOptions): Promise<Store> {
  const at = (name: string): string => join(directory, name);
  const parse = (text: string | undefined): Inventory =>
    text === undefined ? { authorities: {}, certificates: {}, secrets: {} } : parseInventory(text, { cluster, file: at(INVENTORY) });
  let savedText = await readInventory(directory);
  let locking: Promise<HeldLock> | undefined;
  let changeAccepted = false;
  let lastChange: Promise<unknown> = Promise.resolve();
  let queuedSave: Promise<void> | undefined;
  let lastSave: Promise<void> = Promise.resolve();

  function load(text: string | undefined): void {
    store.inventory = parse(text);
    savedText = text;
  }

  async function takeLock(): Promise<HeldLock> {
    await makePrivateDirectory(directory);
    const release = await lockDirectory(at('lock'));
    try {
      if (((await readKeyFile(directory)) === undefined) !== (store.cipher === undefined)) throw stateChangedError(directory);
      const text = await readInventory(directory);
      const changed = text !== savedText;
      if (changed) {
        load(text);
        await examine(directory, store.inventory, store.cipher);
      }
      await prepare();
      return { changed, release };
    } catch (error) {
      await release();
      throw error;
    }
  }

  /** The inventory is written before any key, so a directory with keys and no inventory is known to be damaged. */
  async function prepare(): Promise<void> {
    // The cluster file belongs in version control and its keys do not. A directory that was extracted from a backup has no such file yet.
    if (!existsSync(at('.gitignore'))) await writePrivateFile(at('.gitignore'), '*\n');
    if (savedText === undefined) await writeInventory();
    await tryReplacing(at(INVENTORY));
    for (const part of [at('authorities'), at('secrets')]) {
      await makePrivateDirectory(part);
      await tryReplacing(join(part, 'new'));
      await removeTemporaryFiles(part);
    }
    await removeTemporaryFiles(directory);
    if (store.cipher) await sealFiles(directory, { inventory: store.inventory, cipher: store.cipher });
  }

  async function writeInventory(): Promise<void> {
    const text = formatInventory(cluster, store.inventory);
    if (text === savedText) return;
    await store.write(INVENTORY, text);
    savedText = text;
  }

  const inventory = parse(savedText);
  const store: Store = {
    directory,
    cluster,
    now,
    cipher,
    inventory,
    warnings: await examine(directory, inventory, cipher),
    load,
    read: (name, sha256) => readChecked(at(name), sha256, store.cipher),
    async write(name, bytes) {
      await writeStateFile(at(name), bytes, store.cipher).catch((error: unknown) => {
        throw unwritable(directory, error, 'failed');
      });
    },
    acquire() {
      locking ??= takeLock().catch((error: unknown) => {
        locking = undefined;
        throw isSlipwayError(error) ? error : unwritable(directory, error, 'refused');
      });
      return locking;
    },
    async lock() {
      const { changed } = await store.acquire();
      changeAccepted = true;
      return { changed };
    },
    async lockUnchanged() {
      const { changed } = await store.acquire();
      if (changed && !changeAccepted) throw stateChangedError(at(INVENTORY));
    },
    async claim() {
      if (savedText !== undefined || (await readInventory(directory)) !== undefined) return store.lockUnchanged();
      const exists = await stat(directory).catch(() => undefined);
      await tryReplacing(exists ? at(INVENTORY) : directory).catch((error: unknown) => {
        throw unwritable(directory, error, 'refused');
      });
    },
    save() {
      queuedSave ??= lastSave = lastSave
        .catch(() => undefined)
        .then(() => {
          queuedSave = undefined;
          return writeInventory();
        });
      return queuedSave;
    },
    async replace(next) {
      const before = store.inventory;
      store.inventory = next;
      await store.save();
      await store.prune(before);
    },
    async prune(before) {
      const kept = new Set(filesOf(store.inventory).map(({ name }) => name));
      for (const { name } of filesOf(before)) if (!kept.has(name)) await removeStateFile(at(name));
    },
    serially(change) {
      const result = lastChange.then(change);
      lastChange = result.catch(() => undefined);
      return result;
    },
    async close() {
      await lastChange;
      await lastSave.catch(() => undefined);
      const held = await locking?.catch(() => undefined);
      locking = undefined;
      await held?.release();
    },
  };
  return store;
}
