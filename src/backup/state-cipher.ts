import { buffer } from 'node:stream/consumers';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { isSlipwayError, SlipwayError } from '../base/errors.ts';
import { hide } from '../base/secrets.ts';
import type { Cipher } from '../pki/cipher.ts';
import { decrypted, encrypted, sealedBytes, unlock, type Keys, type Lock } from './encryption.ts';

/**
 * An empty file in a backup or copy whose state directory was encrypted. The keys in it do not depend on that passphrase: a backup has to
 * outlive its loss, and a second operator chooses their own.
 */
export const WAS_ENCRYPTED = 'state-encrypted';

/**
 * Creates the key file and cipher for a state directory. The directory has many files and passphrase derivation is deliberately slow, so
 * the passphrase protects one age private key, which decrypts all other files.
 */
export async function newCipher(passphrase: string): Promise<{ keyFile: Buffer; cipher: Cipher }> {
  const identity = await generateX25519Identity();
  return { keyFile: await seal(Buffer.from(`${identity}\n`), { passphrase }), cipher: await cipherWith(identity) };
}

/** `path` is the key file's name in messages. Throws STATE_PASSPHRASE_WRONG (usage), BACKUP_DAMAGED (refused). */
export async function openCipher(path: string, { keyFile, passphrase }: { keyFile: Buffer; passphrase: string }): Promise<Cipher> {
  const identity = await open(path, keyFile, { passphrase }).catch((cause: unknown) => {
    if (!isSlipwayError(cause) || cause.code !== 'BACKUP_KEY_WRONG') throw cause;
    throw new SlipwayError('The passphrase does not open the state directory', {
      code: 'STATE_PASSPHRASE_WRONG',
      category: 'usage',
      where: { file: path },
      hint: 'Use the passphrase given to slipway state encrypt. No host was contacted.',
    });
  });
  return cipherWith(identity.toString().trim());
}

async function cipherWith(identity: string): Promise<Cipher> {
  hide(identity);
  const recipients = [await identityToRecipient(identity)];
  return {
    seal: (bytes) => seal(bytes, { recipients }),
    open: (bytes) => open('a file of the state directory', bytes, { identities: [identity] }),
  };
}

const seal = async (bytes: Buffer, lock: Lock): Promise<Buffer> => buffer(await encrypted(chunks(bytes), lock));

async function* chunks(bytes: Buffer): AsyncGenerator<Uint8Array> {
  yield bytes;
}

async function open(path: string, bytes: Buffer, keys: Keys): Promise<Buffer> {
  const sealed = sealedBytes(path, bytes);
  return buffer(await decrypted(sealed, await unlock(sealed, keys)));
}
