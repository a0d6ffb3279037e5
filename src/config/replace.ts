import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import writeFileAtomic from 'write-file-atomic';
import { isCode, messageOf, SlipwayError } from '../base/errors.ts';
import { tryReplacing } from '../base/writable.ts';

/**
 * Replaces a cluster file's text: whoever reads it, or is killed meanwhile, finds the old one or the new one. Mode and owner stay, and a link is
 * followed. Throws SlipwayError CLUSTER_FILE_OUTDATED (failed).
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

/** Writes a cluster file or its lock before any host is touched, whole or not at all. Throws SlipwayError CLUSTER_FILE_UNWRITABLE (usage). */
export async function createFile(path: string, text: string): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true });
    await tryReplacing(path);
    await writeFileAtomic(path, text);
  } catch (error) {
    throw notCreated(path, error);
  }
}

/** Throws the same beforehand, and makes nothing; of a directory that is not there yet nothing is known. */
export async function tryCreating(path: string): Promise<void> {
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
