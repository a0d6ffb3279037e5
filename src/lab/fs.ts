import { chmod, mkdir, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { attempt, run } from './command.ts';

/** Nothing there is fine. What is mounted below it is not entered, and makes it fail: LAB_COMMAND_FAILED. */
export async function removeTree(directory: string): Promise<void> {
  const words = ['-rf', '--one-file-system', '--', directory];
  if ((await attempt('rm', words, { bound: true })).exitCode === 0) return;
  // What was killed a moment ago may have written there meanwhile.
  await delay(1000);
  await run('rm', words, { bound: true });
}

/** Copies files and directories with owners, modes and attributes to one place; ends with this process. */
export async function copyDisk(from: readonly string[], to: string): Promise<void> {
  await run('cp', ['-a', '--reflink=auto', '--sparse=always', ...from, to], { bound: true });
}

/** Writes a file below the root of a host so that all its users can read it, whatever the umask is here. */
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
