import { randomBytes } from 'node:crypto';
import { chmod, mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { codeOf } from '../base/errors.ts';
import { syncDirectory } from '../base/files.ts';

const temporary = /^\.[^/]+\.[0-9a-f]{16}\.tmp$/;

/**
 * Modes are set explicitly in case the umask removes the owner's permissions. A Windows file system may reject chmod; that is ignored here,
 * and exposed keys get a separate warning.
 */
function ignoreUnsupportedChmod(error: unknown): void {
  if (!['EPERM', 'ENOTSUP'].includes(codeOf(error) ?? '')) throw error;
}

/** Creates a directory and its missing parents with mode 0700. An existing directory is left unchanged. */
export async function makePrivateDirectory(path: string): Promise<void> {
  const created = await mkdir(path, { recursive: true, mode: 0o700 });
  if (created === undefined) return;
  await chmod(path, 0o700).catch(ignoreUnsupportedChmod);
  await syncDirectory(dirname(path));
}

/** Writes a file atomically and durably. It has mode 0600 from its creation, so other users can never read it. */
export async function writePrivateFile(path: string, bytes: string | Buffer | AsyncIterable<Uint8Array>): Promise<void> {
  const name = join(dirname(path), `.${basename(path)}.${randomBytes(8).toString('hex')}.tmp`);
  const file = await open(name, 'wx', 0o600);
  try {
    try {
      await file.chmod(0o600).catch(ignoreUnsupportedChmod);
      // Each chunk is written at the current file position.
      if (typeof bytes === 'object' && Symbol.asyncIterator in bytes) for await (const chunk of bytes) await file.writeFile(chunk);
      else await file.writeFile(bytes);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(name, path);
  } catch (error) {
    await rm(name, { force: true });
    throw error;
  }
  await syncDirectory(dirname(path));
}

/** Removes temporary files that a killed writer left behind. The caller must hold the directory's lock. */
export async function removeTemporaryFiles(directory: string): Promise<void> {
  for (const name of await readdir(directory)) if (temporary.test(name)) await rm(join(directory, name), { force: true });
}
