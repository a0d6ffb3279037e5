import { chmod, mkdir, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { attempt, run } from './command.ts';

/** Removes a directory tree if it exists. A mount below it is not entered, and causes LAB_COMMAND_FAILED. */
export async function removeTree(directory: string): Promise<void> {
  const words = ['-rf', '--one-file-system', '--', directory];
  if ((await attempt('rm', words, { bound: true })).exitCode === 0) return;
  // A process that was just killed may have written more files.
  await delay(1000);
  await run('rm', words, { bound: true });
}

/** Copies files and directories with their owners, modes and attributes. The copy is killed if this process dies. */
export async function copyDisk(from: readonly string[], to: string): Promise<void> {
  await run('cp', ['-a', '--reflink=auto', '--sparse=always', ...from, to], { bound: true });
}

/** Writes a world-readable file below a host's root, regardless of the local umask. */
export async function writeForAll(root: string, path: string, text: string): Promise<void> {
  await mkdir(dirname(join(root, path)), { recursive: true });
  await writeFile(join(root, path), text);
  await chmod(join(root, path), 0o644);
  for (let above = dirname(path); above !== '.'; above = dirname(above)) await chmod(join(root, above), 0o755);
}

export async function isDirectory(path: string): Promise<boolean> {
  return stat(path).then(
    (found) => found.isDirectory(),
    () => false,
  );
}
