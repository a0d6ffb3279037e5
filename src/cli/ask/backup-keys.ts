import { readFile } from 'node:fs/promises';
import type { Keys } from '../../backup/encryption.ts';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { hide } from '../../base/secrets.ts';
import type { StatePassphrase } from '../../verbs/restore.ts';
import type { GlobalOptions } from '../commands/options.ts';
import type { Io } from '../io.ts';
import { askSecret } from './ask.ts';

/** What can be protected by a passphrase, and the environment variables that hold the passphrase or the path of a file with it. */
const locked = {
  backup: {
    what: 'the backup',
    variable: 'SLIPWAY_BACKUP_PASSPHRASE',
    fileVariable: 'SLIPWAY_BACKUP_PASSPHRASE_FILE',
    otherwise: ', or encrypt to a public key: --recipient age1...',
  },
  state: {
    what: 'the state directory',
    variable: 'SLIPWAY_STATE_PASSPHRASE',
    fileVariable: 'SLIPWAY_STATE_PASSPHRASE_FILE',
    otherwise: '',
  },
} as const;

interface Asking {
  options: Pick<GlobalOptions, 'input'>;
  io: Io;
  /** Default: a backup. */
  of?: keyof typeof locked;
}

/** Caches the typed passphrase of the state directory, so that a run prompts for it only once. */
const typed = new WeakMap<Io['secrets'], string>();

/** A passphrase, from the environment or a terminal; a `new` one is typed twice. Throws PASSPHRASE_NEEDED (usage). */
export async function askPassphrase(kind: 'new' | 'known', { options, io, of = 'backup' }: Asking): Promise<string> {
  const { variable, fileVariable, what, otherwise } = locked[of];
  const refuse = (message: string, hint: string): SlipwayError =>
    new SlipwayError(message, { code: 'PASSPHRASE_NEEDED', category: 'usage', hint });
  const file = io.env[fileVariable];
  const inFile = (path: string): Promise<string> =>
    readFile(path, 'utf8').then(
      (text) => text.replace(/\r?\n$/, ''),
      (error: unknown) => {
        throw refuse(`the passphrase of ${what} cannot be read: ${messageOf(error)}`, `${fileVariable} names the file that has it.`);
      },
    );
  const given = io.secrets[variable] || (file && (await inFile(file))) || (of === 'state' && kind === 'known' && typed.get(io.secrets));
  if (given) {
    hide(given);
    return given;
  }
  if (!io.interactive || !options.input)
    throw refuse(`cannot prompt for the passphrase of ${what}: there is no terminal`, `Set ${variable}${kind === 'new' ? otherwise : ''}`);
  const passphrase = await askSecret(io, `Passphrase of ${what}:`);
  if (passphrase === '') throw refuse('an empty passphrase protects nothing', 'Run the command again.');
  if (kind === 'new' && (await askSecret(io, 'The same again:')) !== passphrase)
    throw refuse('the two passphrases are not the same', 'Run the command again.');
  if (of === 'state') typed.set(io.secrets, passphrase);
  return passphrase;
}

/** Encrypts a state directory that is restored or pulled if the original was encrypted, or if the environment has a passphrase for it. */
export const askStatePassphrase =
  ({ options, io }: Asking): StatePassphrase =>
  async ({ wasEncrypted }) => {
    const { variable, fileVariable } = locked.state;
    const isGiven = Boolean(io.secrets[variable] || io.env[fileVariable]);
    if (!isGiven && !wasEncrypted) return undefined;
    if (!isGiven) io.stderr.write('The state directory was encrypted, and will be encrypted here too. Its passphrase may be a new one.\n');
    return askPassphrase('new', { options, io, of: 'state' });
  };

/**
 * The keys that decrypt a file: the private keys in `identity`, or a passphrase. Throws BACKUP_KEY_WRONG (usage) if the file needs a
 * private key and none was given.
 */
export async function askKeys(
  file: string,
  { identity, wantsPassphrase, ...asking }: Asking & { identity: string | undefined; wantsPassphrase: boolean },
): Promise<Keys> {
  if (identity !== undefined) return readIdentities(identity);
  if (wantsPassphrase) return { passphrase: await askPassphrase('known', asking) };
  throw new SlipwayError(`${file} is encrypted to a public key`, {
    code: 'BACKUP_KEY_WRONG',
    category: 'usage',
    where: { file },
    hint: 'name the file with the private key: --identity FILE',
  });
}

/** Private keys from a file as age-keygen writes it. Throws BACKUP_KEY_INVALID (usage). */
async function readIdentities(file: string): Promise<Keys> {
  const refuse = (message: string, cause?: unknown): SlipwayError =>
    new SlipwayError(message, {
      code: 'BACKUP_KEY_INVALID',
      category: 'usage',
      where: { file },
      hint: 'Name a file that age-keygen has written: --identity FILE.',
      cause,
    });
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    throw refuse(`the private key cannot be read: ${messageOf(error)}`, error);
  });
  const identities = text.split('\n').flatMap((line) => (/^AGE-SECRET-KEY-\S+/.exec(line.trim())?.[0] ? [line.trim()] : []));
  identities.forEach(hide);
  if (identities.length === 0) throw refuse('there is no age private key in this file');
  return { identities };
}
