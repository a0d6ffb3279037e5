import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import type { Lock } from './encryption.ts';

/** The content of a new key file, in the format of age-keygen. */
export const newIdentity = async (): Promise<string> => `${await generateX25519Identity()}\n`;

/** Encrypts to the key in such a file. */
export const lockFor = async (identity: Buffer): Promise<Lock> => ({ recipients: [await identityToRecipient(identity.toString().trim())] });
