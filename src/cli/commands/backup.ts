import { dirname } from 'node:path';
import { tryReplacingNoFollow } from '../../base/writable.ts';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { size } from '../../base/words.ts';
import { backup as make } from '../../verbs/backup.ts';
import { printClosingMessage } from '../io.ts';
import { askPassphrase } from '../ask/backup-keys.ts';
import { exitCodes } from '../result/exit-code.ts';
import { withSession } from '../run/session.ts';
import { seconds } from '../style.ts';
import type { Handler } from './command.ts';
import { globalOptions } from './options.ts';

/** Writes a backup: one encrypted file with the etcd data and everything needed to restore it. */
export const backup: Handler = async ({ options: given }, io) => {
  // For this command, --output is the backup file and not an output format.
  const options = globalOptions({ ...given, output: 'text' });
  const recipients = given['recipient'] as readonly string[] | undefined;
  return withSession('backup', { options, io }, async (session) => {
    const { name } = session.cluster;
    const output = (given['output'] as string | undefined) ?? `${name}-${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}.backup`;
    // Check the path before prompting for a passphrase and before doing any work on a host.
    await tryReplacingNoFollow(output).catch((cause: unknown) => {
      throw new SlipwayError(`The backup cannot be written: ${messageOf(cause)}`, {
        code: 'BACKUP_UNWRITABLE',
        category: 'usage',
        where: { file: dirname(output) },
        hint: 'Name another file with --output.',
        cause,
      });
    });
    const lock = recipients ? { recipients } : { passphrase: await askPassphrase('new', { options, io }) };
    const { proof, files } = await make(session, { output, lock });
    const ms = await session.end();
    const bytes = files.reduce((sum, file) => sum + file.size, 0);
    printClosingMessage(
      io,
      `Done in ${seconds(ms)}: ${output} has ${proof.keys} etcd keys at revision ${proof.revision}, and the keys of ${name} (${size(bytes)}).\n` +
        `Keep it on another machine; only ${recipients ? 'the private key' : 'the passphrase'} can decrypt it: slipway restore ${output}\n`,
    );
    return exitCodes.ok;
  });
};
