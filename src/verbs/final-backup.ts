import { join } from 'node:path';
import { lockFor, newIdentity } from '../backup/identity.ts';
import { isAbort, isSlipwayError, messageOf, SlipwayError } from '../base/errors.ts';
import type { Gathered } from '../engine/pipeline.ts';
import type { Context } from '../phases/context/context.ts';
import { makePrivateDirectory } from '../pki/private-files.ts';
import { secretFile } from '../pki/state-files.ts';
import { backup } from './backup.ts';
import type { OpenCluster } from './open/cluster.ts';

/**
 * The private key is a secret of the state directory, so the backup is exactly as well protected as the cluster's keys, and needs no new
 * passphrase.
 */
const KEY = 'reset-backup.key';

/** The arguments of `slipway restore FILE --identity KEY`. */
export interface FinalBackup {
  file: string;
  identity: string;
}

/** Writes an ordinary backup into the state directory. Throws RESET_BACKUP_FAILED (failed). */
export async function saveFinalBackup(open: OpenCluster, gathered: Gathered<Context>): Promise<FinalBackup> {
  const { state } = open;
  const directory = join(state.directory, 'before-reset');
  const file = join(directory, `${new Date(gathered.context.now).toISOString().replace(/[-:]|\.\d+/g, '')}.backup`);
  try {
    const lock = await lockFor(await state.secretDocument(KEY, newIdentity));
    await makePrivateDirectory(directory);
    // This is one step of a run, which has read the hosts already and reports its own progress.
    await backup({ ...open, gather: async () => gathered, emit: () => {} }, { output: file, lock });
  } catch (cause) {
    if (isAbort(cause) || (isSlipwayError(cause) && cause.category === 'aborted')) throw cause;
    throw new SlipwayError(messageOf(cause), {
      code: 'RESET_BACKUP_FAILED',
      category: 'failed',
      evidence: isSlipwayError(cause) ? cause.evidence : undefined,
      hint: 'no host was changed: fix the cause and run the command again, or add --skip-backup to reset without a backup',
      cause,
    });
  }
  return { file, identity: join(state.directory, secretFile(KEY, 1)) };
}
