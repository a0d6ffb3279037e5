import { list } from '../../base/words.ts';
import { SlipwayError } from '../../base/errors.ts';
import { loadCluster } from '../../config/load.ts';
import { stateDirectory } from '../../pki/state.ts';
import { readInventory } from '../../pki/state-files.ts';
import { decryptState, encryptState } from '../../verbs/open/state.ts';
import { pullState, type Pulled } from '../../verbs/pull-state.ts';
import { pushState } from '../../verbs/state-copies.ts';
import { printClosingMessage } from '../io.ts';
import { askKeys, askPassphrase, askStatePassphrase } from '../ask/backup-keys.ts';
import { exitCodes } from '../result/exit-code.ts';
import { withSession } from '../run/session.ts';
import { seconds } from '../style.ts';
import type { Handler } from './command.ts';
import { globalOptions } from './options.ts';

/**
 * Stores a copy of the state directory on the control plane hosts. It is encrypted to the recipients of scheduled backups, or with a
 * passphrase if there are none.
 */
export const push: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  return withSession('state push', { options, io }, async (session) => {
    const lock = session.cluster.backup ?? { passphrase: await askPassphrase('new', { options, io }) };
    const hosts = await pushState(session, lock);
    const ms = await session.end();
    printClosingMessage(
      io,
      `Done in ${seconds(ms)}: ${list(hosts)} ${hosts.length === 1 ? 'has' : 'have'} a copy. On another machine: slipway state pull\n`,
    );
    return exitCodes.ok;
  });
};

const outcomes: Readonly<Record<Pulled, string>> = {
  written: 'this machine has the state directory now, and can change the cluster.',
  same: 'the state directory here is already up to date.',
  older: 'the copy is older than the state directory here: slipway state push updates it.',
};

/** Downloads the copy that `push` stored. */
export const pull: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const identity = given['identity'] as string | undefined;
  return withSession('state pull', { options, io }, async (session) => {
    const pulled = await pullState(
      session,
      ({ name, wantsPassphrase }) => askKeys(name, { options, io, identity, wantsPassphrase }),
      askStatePassphrase({ options, io }),
    );
    const ms = await session.end();
    printClosingMessage(io, `Done in ${seconds(ms)}: ${outcomes[pulled]}\n`);
    return exitCodes.ok;
  });
};

/** Encrypts the state directory on this machine. Connects to no host. */
export const encrypt: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const { directory, cluster } = await ownDirectory(options.file);
  const done = await encryptState(directory, { cluster, passphrase: (kind) => askPassphrase(kind, { options, io, of: 'state' }) });
  printClosingMessage(
    io,
    done === 'there'
      ? `${directory} is encrypted already.\n`
      : `Done: private keys and secrets in ${directory} are encrypted. Every command asks for the passphrase from now on; without it they are lost.\n`,
  );
  return exitCodes.ok;
};

/** Decrypts the state directory on this machine. */
export const decrypt: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const { directory, cluster } = await ownDirectory(options.file);
  const done = await decryptState(directory, { cluster, passphrase: () => askPassphrase('known', { options, io, of: 'state' }) });
  printClosingMessage(
    io,
    done === 'there'
      ? `${directory} is not encrypted.\n`
      : `Done: private keys and secrets in ${directory} are stored unencrypted, readable only by your user.\n`,
  );
  return exitCodes.ok;
};

/** Throws STATE_NONE (usage). */
async function ownDirectory(file: string): Promise<{ directory: string; cluster: string }> {
  const { cluster } = await loadCluster(file);
  const directory = stateDirectory(file, cluster.name);
  if ((await readInventory(directory)) !== undefined) return { directory, cluster: cluster.name };
  throw new SlipwayError(`there is no state directory of ${cluster.name} yet`, {
    code: 'STATE_NONE',
    category: 'usage',
    where: { file: directory },
    hint: 'slipway apply creates it, and slipway state pull fetches it for a cluster installed from another machine',
  });
}
