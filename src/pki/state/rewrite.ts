import { dirname, join } from 'node:path';
import type { Cipher } from '../cipher.ts';
import { makePrivateDirectory } from '../private-files.ts';
import { INVENTORY, KEY_FILE, sealFiles, unsealFiles } from '../state-files.ts';
import type { Store } from './store.ts';

/** Writes the files of another copy of the directory. The inventory comes last, so an interruption leaves one that matches the files. */
export async function importFiles(store: Store, files: ReadonlyMap<string, Buffer>): Promise<void> {
  await store.acquire();
  for (const [name, bytes] of [...files].toSorted(([a], [b]) => Number(a === INVENTORY) - Number(b === INVENTORY))) {
    await makePrivateDirectory(dirname(join(store.directory, name)));
    await store.write(name, bytes);
  }
}

/** Restores an earlier copy of the directory, and deletes what was added since. */
export async function rollBack(store: Store, files: ReadonlyMap<string, Buffer>): Promise<void> {
  const before = store.inventory;
  await importFiles(store, files);
  store.load(files.get(INVENTORY)!.toString());
  await store.prune(before);
}

export async function encryptFiles(store: Store, keyFile: Buffer, cipher: Cipher): Promise<void> {
  await store.lockUnchanged();
  await store.write(KEY_FILE, keyFile);
  store.cipher = cipher;
  await sealFiles(store.directory, { inventory: store.inventory, cipher });
}

export async function decryptFiles(store: Store): Promise<void> {
  await store.lockUnchanged();
  if (store.cipher) await unsealFiles(store.directory, { inventory: store.inventory, cipher: store.cipher });
  store.cipher = undefined;
}
