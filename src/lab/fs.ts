import { stat } from 'node:fs/promises';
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

export async function isDirectory(path: string): Promise<boolean> {
  return stat(path).then(
    (found) => found.isDirectory(),
    () => false,
  );
}
