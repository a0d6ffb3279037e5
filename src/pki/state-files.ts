import { readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { sha256Of } from '../base/digest.ts';
import { codeOf, SlipwayError, messageOf } from '../base/errors.ts';
import { unlessMissing } from '../base/files.ts';
import { hide } from '../base/secrets.ts';
import type { Cipher } from './cipher.ts';
import { damaged, parseInventory } from './inventory.ts';
import { makePrivateDirectory, writePrivateFile } from './private-files.ts';
import type { Inventory, Rotating } from './types.ts';

export const INVENTORY = 'inventory.json';

/** The passphrase-protected key that decrypts all other files. Without this file, the directory is not encrypted. */
export const KEY_FILE = 'key.age';
const SEALED = '.age';

/** Certificates and the inventory are public. */
const isPrivate = (path: string): boolean => /(?:^|\/)secrets\/[^/]+$|\.key$/.test(path);

/** Reads KEY_FILE. Returns undefined if the directory is not encrypted. Throws STATE_UNREADABLE. */
export async function readKeyFile(directory: string): Promise<Buffer | undefined> {
  return readIfThere(join(directory, KEY_FILE));
}

/** Writes a file. Private files are encrypted if there is a cipher. */
export async function writeStateFile(path: string, bytes: string | Buffer, cipher: Cipher | undefined): Promise<void> {
  if (cipher && isPrivate(path)) await writePrivateFile(`${path}${SEALED}`, await cipher.seal(Buffer.from(bytes)));
  else await writePrivateFile(path, bytes);
}

/** Removes both the plaintext and the encrypted form of a file. */
export async function removeStateFile(path: string): Promise<void> {
  for (const name of [path, `${path}${SEALED}`]) await rm(name, { force: true });
}

/**
 * Encrypts the private files that are still in plaintext. After an interruption each file exists in some form, and the next call resumes.
 */
export async function sealFiles(directory: string, { inventory, cipher }: { inventory: Inventory; cipher: Cipher }): Promise<void> {
  for (const { name, digest } of filesOf(inventory).filter((file) => isPrivate(file.name))) {
    const path = join(directory, name);
    if (!(await isThere(path))) continue;
    await writeStateFile(path, await readChecked(path, digest), cipher);
    await rm(path);
  }
}

/** Reverses `sealFiles`. The key file is removed last, because the directory counts as encrypted until then. */
export async function unsealFiles(directory: string, { inventory, cipher }: { inventory: Inventory; cipher: Cipher }): Promise<void> {
  const sealed = filesOf(inventory).filter((file) => isPrivate(file.name));
  for (const { name, digest } of sealed) {
    const path = join(directory, name);
    await writePrivateFile(path, await readChecked(path, digest, cipher));
  }
  for (const { name } of sealed) await rm(join(directory, `${name}${SEALED}`), { force: true });
  await rm(join(directory, KEY_FILE));
}

/** The text of inventory.json, or undefined for a new directory. Throws STATE_DAMAGED if keys exist without it, and STATE_UNREADABLE. */
export async function readInventory(directory: string): Promise<string | undefined> {
  const file = join(directory, INVENTORY);
  const text = (await readIfThere(file))?.toString();
  const keys = await Promise.all(['authorities', 'secrets'].map((part) => isThere(join(directory, part))));
  if (text !== undefined || !keys.includes(true)) return text;
  // Another process may have just created the inventory and then the keys.
  const second = await readIfThere(file);
  if (second === undefined) throw damaged('inventory.json is missing', file);
  return second.toString();
}

const readIfThere = (file: string): Promise<Buffer | undefined> => ifThere(file, readFile(file));
const isThere = async (path: string): Promise<boolean> => (await ifThere(path, stat(path))) !== undefined;

/** An unreadable file must not count as missing, or keys would be regenerated. Throws STATE_UNREADABLE. */
function ifThere<T>(path: string, looking: Promise<T>): Promise<T | undefined> {
  return unlessMissing(looking).catch((error: unknown) => {
    throw unreadable(path, error);
  });
}

/**
 * Verifies every file in the inventory, and returns warnings about those that other users can access. Throws STATE_DAMAGED,
 * STATE_UNREADABLE.
 */
export async function examine(directory: string, inventory: Inventory, cipher?: Cipher): Promise<string[]> {
  const files = filesOf(inventory).map(({ name, digest }) => ({ path: join(directory, name), digest }));
  await Promise.all(files.map(({ path, digest }) => readChecked(path, digest, cipher)));
  const open: string[] = [];
  for (const path of [directory, ...files.map((file) => file.path).filter((file) => !file.endsWith('.crt'))]) {
    const mode = await stat(path).then(
      (entry) => entry.mode & 0o777,
      () => 0,
    );
    if ((mode & 0o077) !== 0) open.push(`${path} (${mode.toString(8)})`);
  }
  if (open.length === 0) return [];
  return [`Others on this machine can access keys of the cluster: ${open.join(', ')}. Restrict access: chmod -R go= ${directory}`];
}

/** The files of the CAs, secrets and signing requests, with names relative to the directory. */
export const filesOf = (inventory: Inventory): { name: string; digest: string }[] => [
  ...Object.entries(inventory.authorities).flatMap(([name, record]) =>
    withOther(record).flatMap(({ generation, certificateSha256, keySha256, bridgeSha256 }) => [
      { name: caFileOf(name, generation, 'crt'), digest: certificateSha256 },
      ...(keySha256 === undefined ? [] : [{ name: caFileOf(name, generation, 'key'), digest: keySha256 }]),
      ...(bridgeSha256 === undefined ? [] : [{ name: caFileOf(name, generation, 'bridge.crt'), digest: bridgeSha256 }]),
    ]),
  ),
  ...Object.entries(inventory.secrets).flatMap(([name, record]) =>
    withOther(record).map(({ generation, sha256: digest }) => ({ name: secretFile(name, generation), digest })),
  ),
  ...Object.entries(inventory.requests ?? {}).flatMap(([key, { generation, requestSha256, keySha256, certificateSha256 }]) => [
    { name: requestFile(key, generation, 'csr'), digest: requestSha256 },
    { name: requestFile(key, generation, 'key'), digest: keySha256 },
    ...(certificateSha256 === undefined ? [] : [{ name: requestFile(key, generation, 'crt'), digest: certificateSha256 }]),
  ]),
];

export const caFileOf = (name: string, generation: number, part: 'crt' | 'key' | 'bridge.crt'): string =>
  `authorities/${name}.${generation}.${part}`;

export const secretFile = (name: string, generation: number): string => `secrets/${name}.${generation}`;

/** The key is hashed, because user names can contain characters that file names cannot. */
export const requestFile = (key: string, generation: number, part: 'csr' | 'key' | 'crt'): string =>
  `requests/${sha256Of(key).slice(0, 16)}.${generation}.${part}`;

const withOther = <T>(record: Rotating<T>): T[] => (record.other === undefined ? [record] : [record, record.other]);

/**
 * Reads all the files that the cluster needs, by name. Another process may write meanwhile, because a file that the inventory lists is
 * never modified. Throws like openState.
 */
export async function readStateFiles(
  directory: string,
  { cipher, ...options }: { cluster: string; cipher: Cipher | undefined },
): Promise<Map<string, Buffer>> {
  const text = await readInventory(directory);
  if (text === undefined) return new Map();
  const inventory = parseInventory(text, { ...options, file: join(directory, INVENTORY) });
  const files = filesOf(inventory).map(
    async ({ name, digest }) => [name, await readChecked(join(directory, name), digest, cipher)] as const,
  );
  return new Map([[INVENTORY, Buffer.from(text)], ...(await Promise.all(files))]);
}

/** A new key for a state directory, and the file that holds it under a passphrase. */
export interface Encryption {
  keyFile: Buffer;
  cipher: Cipher;
}

/**
 * Restores a state directory from these files. An existing directory with the same CAs and secrets is left unchanged. Throws
 * STATE_OF_ANOTHER_CLUSTER (refused) if they differ, and STATE_UNWRITABLE (refused). `encryption` is called only when the directory is
 * created.
 */
export async function restoreStateDirectory(
  directory: string,
  {
    files,
    cluster,
    encryption,
  }: { files: ReadonlyMap<string, Buffer>; cluster: string; encryption?: () => Promise<Encryption | undefined> },
): Promise<'there' | 'written'> {
  const text = await readInventory(directory);
  if (text !== undefined) {
    const inventory = parseInventory(text, { cluster, file: join(directory, INVENTORY) });
    const there = new Map(filesOf(inventory).map(({ name, digest }) => [name, digest]));
    // Compare only CAs and secrets, because everything else changes in normal operation.
    const other = [...files.keys()].find((name) => /^(authorities|secrets)\//.test(name) && there.get(name) !== sha256Of(files.get(name)!));
    if (other === undefined) return 'there';
    throw new SlipwayError(`${directory} has different keys than the backup (${other})`, {
      code: 'STATE_OF_ANOTHER_CLUSTER',
      category: 'refused',
      where: { file: directory },
      hint: 'If the cluster of the backup is the one that you want, move this directory elsewhere: it will be restored from the backup.',
    });
  }
  const fresh = `${directory}.restored`;
  const { keyFile, cipher } = (await encryption?.()) ?? {};
  try {
    // Build the directory under a temporary name, and rename it when it is complete.
    await rm(fresh, { recursive: true, force: true });
    for (const [name, bytes] of [['.gitignore', '*\n'] as const, ...(keyFile ? [[KEY_FILE, keyFile] as const] : []), ...files]) {
      await makePrivateDirectory(dirname(join(fresh, name)));
      await writeStateFile(join(fresh, name), bytes, cipher);
    }
    await rename(fresh, directory);
  } catch (error) {
    throw unwritable(directory, error, 'refused');
  }
  return 'written';
}

/** Key files, whose lines must be redacted from all output. */
const keys = /\.key$|\/(?:service-account\.key|encryption-key)\.\d+$/;

/** Reads a file and verifies its sha256. Throws STATE_DAMAGED, STATE_UNREADABLE, STATE_CHANGED (locked). */
export async function readChecked(path: string, digest: string, cipher?: Cipher): Promise<Buffer> {
  // An interruption can leave both the plaintext and the encrypted file. The digest is that of the plaintext.
  const bytes = await readFile(path).catch(async (error: unknown) => {
    if (codeOf(error) !== 'ENOENT') throw unreadable(path, error);
    const sealed = cipher && (await readSealed(path, cipher));
    if (sealed) return sealed;
    if (!cipher && (await isThere(`${path}${SEALED}`))) throw stateChangedError(path);
    throw damaged(`${path} is missing`, path, error);
  });
  if (sha256Of(bytes) !== digest) throw damaged(`${path} was modified or corrupted`, path);
  if (keys.test(path)) hide(bytes.toString());
  return bytes;
}

async function readSealed(path: string, cipher: Cipher): Promise<Buffer | undefined> {
  const name = `${path}${SEALED}`;
  const bytes = await readIfThere(name);
  return (
    bytes &&
    cipher.open(bytes).catch((error: unknown) => {
      throw damaged(`${name} was modified or corrupted`, name, error);
    })
  );
}

/** The error for a state directory that changed after a plan was made from it. */
export const stateChangedError = (file: string): SlipwayError =>
  new SlipwayError('Another process has changed the state directory in the meantime', {
    code: 'STATE_CHANGED',
    category: 'locked',
    where: { file },
    hint: 'Run the same command again.',
  });

/** The category is `refused` if the problem was detected before any change. */
export function unwritable(directory: string, cause: unknown, category: 'refused' | 'failed'): SlipwayError {
  return new SlipwayError(`The state directory cannot be written: ${messageOf(cause)}`, {
    code: 'STATE_UNWRITABLE',
    category,
    where: { file: directory },
    cause,
    hint: 'Certificates and keys are kept there: make it writable, or run Slipway where it is.',
  });
}

function unreadable(file: string, cause: unknown): SlipwayError {
  return new SlipwayError(`The state directory cannot be read: ${messageOf(cause)}`, {
    code: 'STATE_UNREADABLE',
    category: 'usage',
    where: { file },
    cause,
    hint: 'Run Slipway as the user who owns the directory.',
  });
}
