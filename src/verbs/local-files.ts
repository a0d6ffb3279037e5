import { resolve } from 'node:path';
import { lockPathOf, readLock } from '../artifacts/lock-file.ts';
import { lockedIn } from '../artifacts/locked.ts';
import { messageOf, SlipwayError } from '../base/errors.ts';
import { andMore } from '../base/words.ts';
import { tryReplacing } from '../base/writable.ts';
import type { Plan } from '../engine/plan.ts';
import type { Context } from '../phases/context/context.ts';
import { artifactsToFetch } from '../phases/fetch-artifacts.ts';
import { issueCertificates } from '../phases/issue-certificates.ts';
import type { OpenCluster } from './open/cluster.ts';

/**
 * Checks that the local files that a plan writes are writable, before confirmation and before any host is changed. From then on the state
 * directory is locked. Throws STATE_UNWRITABLE, ARTIFACT_NOT_LOCKED (refused), STATE_LOCKED, STATE_CHANGED (locked).
 */
export async function claimLocalFiles(plan: Plan, { file, state }: Pick<OpenCluster, 'file' | 'state'>, context: Context): Promise<void> {
  if (plan.steps.some(({ phase }) => phase === issueCertificates.id)) await state.claim();
  const lockPath = lockPathOf(resolve(file));
  const lock = await readLock(lockPath);
  const unlocked = artifactsToFetch(context).filter((artifact) => !lockedIn(lock, artifact));
  if (unlocked.length === 0) return;
  try {
    await tryReplacing(lockPath);
  } catch (cause) {
    const names = unlocked.map(({ name, version }) => `${name} ${version}`);
    throw new SlipwayError(`${lockPath} has no entry for ${andMore(names, 1)}, and cannot be written: ${messageOf(cause)}`, {
      code: 'ARTIFACT_NOT_LOCKED',
      category: 'refused',
      where: { file: lockPath },
      cause,
      hint: 'Run `slipway artifacts lock` where it can be written, and commit the result; or get write permission there.',
    });
  }
}

/** Called before a verb that edits the cluster file starts its work. Throws CLUSTER_FILE_UNWRITABLE (usage). */
export async function refuseUnwritable(clusterFile: string): Promise<void> {
  try {
    await tryReplacing(clusterFile);
  } catch (cause) {
    throw new SlipwayError(`The cluster file cannot be written: ${messageOf(cause)}`, {
      code: 'CLUSTER_FILE_UNWRITABLE',
      category: 'usage',
      where: { file: clusterFile },
      cause,
      hint: 'This command changes it when its work is done: get write permission there. Nothing was done.',
    });
  }
}
