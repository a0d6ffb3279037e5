import { join } from 'node:path';
import { openState, type State } from '../../pki/state.ts';
import { KEY_FILE, readKeyFile } from '../../pki/state-files.ts';

interface Opening {
  cluster: string;
  /** Called if the directory is encrypted. */
  passphrase(): Promise<string>;
}

/** Loaded lazily: every command opens a state directory, and most are not encrypted. */
const encryption = (): Promise<typeof import('../../backup/state-cipher.ts')> => import('../../backup/state-cipher.ts');

/** Opens a state directory, encrypted or not. Throws STATE_PASSPHRASE_WRONG (usage), and as openState. */
export async function openAnyState(directory: string, { cluster, passphrase }: Opening): Promise<State> {
  const keyFile = await readKeyFile(directory);
  if (keyFile === undefined) return openState(directory, { cluster });
  const { openCipher } = await encryption();
  return openState(directory, {
    cluster,
    cipher: await openCipher(join(directory, KEY_FILE), { keyFile, passphrase: await passphrase() }),
  });
}

/** Returns `there` if the directory was already encrypted, apart from what an interrupted run left behind. */
export async function encryptState(
  directory: string,
  { cluster, passphrase }: { cluster: string; passphrase(kind: 'new' | 'known'): Promise<string> },
): Promise<'done' | 'there'> {
  const state = await openAnyState(directory, { cluster, passphrase: () => passphrase('known') });
  try {
    if (await readKeyFile(directory)) {
      await state.lock();
      return 'there';
    }
    const { newCipher } = await encryption();
    const { keyFile, cipher } = await newCipher(await passphrase('new'));
    await state.encrypt(keyFile, cipher);
    return 'done';
  } finally {
    await state.close();
  }
}

/** Returns `there` if the directory is already unencrypted. */
export async function decryptState(directory: string, opening: Opening): Promise<'done' | 'there'> {
  if ((await readKeyFile(directory)) === undefined) return 'there';
  const state = await openAnyState(directory, opening);
  try {
    await state.decrypt();
    return 'done';
  } finally {
    await state.close();
  }
}
