import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import writeFileAtomic from 'write-file-atomic';
import { isCode, messageOf, SlipwayError } from '../base/errors.ts';
import { tryReplacing } from '../base/writable.ts';

/**
 * Replaces a cluster file atomically. Preserves its mode and owner, and follows a symlink. Throws SlipwayError CLUSTER_FILE_OUTDATED
 * (failed).
 */
export async function writeClusterFile(path: string, text: string): Promise<void> {
  try {
    await writeFileAtomic(path, text);
  } catch (error) {
    throw new SlipwayError(`Cannot write the cluster file ${path}: ${messageOf(error)}`, {
      code: 'CLUSTER_FILE_OUTDATED',
      category: 'failed',
      where: { file: path },
      hint: 'The changes to the hosts remain in place: get write permission for that path, and run the same command again.',
      cause: error,
    });
  }
}

/** Atomically writes a cluster file or its lock file before any host is changed. Throws SlipwayError CLUSTER_FILE_UNWRITABLE (usage). */
export async function createFile(path: string, text: string): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true });
    await tryReplacing(path);
    await writeFileAtomic(path, text);
  } catch (error) {
    throw notCreated(path, error);
  }
}

/** Throws like `createFile` if the path is not writable, without creating anything. A missing directory passes the check. */
export async function checkCreatable(path: string): Promise<void> {
  await tryReplacing(path).catch((error: unknown) => {
    if (!isCode(error, 'ENOENT')) throw notCreated(path, error);
  });
}

const notCreated = (path: string, cause: unknown): SlipwayError =>
  new SlipwayError(`Cannot write ${path}: ${messageOf(cause)}`, {
    code: 'CLUSTER_FILE_UNWRITABLE',
    category: 'usage',
    where: { file: path },
    hint: 'No host was changed: get write permission for that path, or name another cluster file.',
    cause,
  });
