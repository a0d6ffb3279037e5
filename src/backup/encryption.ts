import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { ReadableStream } from 'node:stream/web';
import { Decrypter, Encrypter } from 'age-encryption';
import { SlipwayError, messageOf } from '../base/errors.ts';
import { damaged } from './damaged.ts';

/** How a backup is encrypted: with a passphrase, or to age recipients (`age1...`). */
export type Lock = { passphrase: string } | { recipients: readonly string[] };
/** What decrypts a backup: the passphrase, or private keys (`AGE-SECRET-KEY-1...`). */
export type Keys = { passphrase: string } | { identities: readonly string[] };

/** Throws BACKUP_KEY_INVALID (usage) if a recipient is not an age public key. */
export async function encrypted(plain: AsyncIterable<Uint8Array>, lock: Lock): Promise<AsyncIterable<Uint8Array>> {
  const encrypter = new Encrypter();
  if ('passphrase' in lock) encrypter.setPassphrase(lock.passphrase);
  else for (const recipient of lock.recipients) accept(recipient, 'public', (key) => encrypter.addRecipient(key));
  return (await encrypter.encrypt(ReadableStream.from(plain) as never)) as unknown as ReadableStream<Uint8Array>;
}

/** Encrypted data that can be read more than once. */
export interface Sealed {
  /** The name to use in messages. */
  path: string;
  /** The first bytes, including the age header, which shows which keys can decrypt it. */
  head: Buffer;
  read(): Readable;
}

/** Throws BACKUP_MISSING (usage). */
export const sealedFile = async (path: string): Promise<Sealed> => ({
  path,
  head: await readHead(path),
  read: () => createReadStream(path, { highWaterMark: 1 << 20 }),
});

/** `path` is used in messages. */
export const sealedBytes = (path: string, bytes: Buffer): Sealed => ({
  path,
  head: bytes.subarray(0, HEAD),
  read: () => Readable.from([bytes]),
});

/** The age file key. It is unwrapped only once, because deriving a key from a passphrase is deliberately slow. */
export type FileKey = Uint8Array;

/** Throws BACKUP_KEY_INVALID, BACKUP_KEY_WRONG (usage), BACKUP_DAMAGED (refused). */
export async function unlock({ path, head }: Sealed, keys: Keys): Promise<FileKey> {
  const decrypter = new Decrypter();
  if ('passphrase' in keys) decrypter.addPassphrase(keys.passphrase);
  else for (const identity of keys.identities) accept(identity, 'private', (key) => decrypter.addIdentity(key));
  const last = head.indexOf('\n--- ');
  try {
    return await decrypter.decryptHeader(new Uint8Array(head.subarray(0, head.indexOf('\n', last + 1) + 1)));
  } catch (cause) {
    if (!/^no identity matched/.test(messageOf(cause))) throw damaged(path, 'it has no valid age header', cause);
    throw new SlipwayError(`${'passphrase' in keys ? 'The passphrase does' : 'These keys do'} not open ${path}`, {
      code: 'BACKUP_KEY_WRONG',
      category: 'usage',
      where: { file: path },
      hint:
        'passphrase' in keys
          ? 'Use the passphrase that was entered, or set in SLIPWAY_BACKUP_PASSPHRASE, when the backup was created.'
          : 'Use the private key for one of the --recipient keys that the backup was made for.',
      cause,
    });
  }
}

/** Streams the plaintext. Reading fails if the data was modified. Throws BACKUP_DAMAGED. */
export async function decrypted({ path, read }: Sealed, key: FileKey): Promise<AsyncIterable<Uint8Array>> {
  const decrypter = new Decrypter();
  decrypter.addIdentity({ unwrapFileKey: () => key });
  const bytes = read();
  try {
    return (await decrypter.decrypt(ReadableStream.from(bytes) as never)) as unknown as ReadableStream<Uint8Array>;
  } catch (cause) {
    bytes.destroy();
    throw damaged(path, 'it has no valid age header', cause);
  }
}

/** Whether a file is encrypted with a passphrase. Throws BACKUP_MISSING. */
export const wantsPassphrase = async (path: string): Promise<boolean> => isForPassphrase(await readHead(path));

/** Like `wantsPassphrase`, for data in memory. */
export const isForPassphrase = (bytes: Buffer): boolean => bytes.subarray(0, HEAD).includes('\n-> scrypt ');

/** More than enough for a header with a hundred recipients. */
const HEAD = 1 << 16;

async function readHead(path: string): Promise<Buffer> {
  try {
    const file = await open(path);
    try {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD), 0, HEAD, 0);
      return buffer.subarray(0, bytesRead);
    } finally {
      await file.close();
    }
  } catch (cause) {
    throw new SlipwayError(`The backup cannot be read: ${messageOf(cause)}`, {
      code: 'BACKUP_MISSING',
      category: 'usage',
      where: { file: path },
      hint: 'Name the file that slipway backup has written.',
      cause,
    });
  }
}

function accept(key: string, kind: 'public' | 'private', take: (key: string) => void): void {
  try {
    take(key);
  } catch (cause) {
    throw new SlipwayError(kind === 'public' ? `${key} is not an age public key` : 'this is not an age private key', {
      code: 'BACKUP_KEY_INVALID',
      category: 'usage',
      hint: 'age-keygen makes a pair: the public key begins with age1, the private one with AGE-SECRET-KEY-1.',
      cause,
    });
  }
}
