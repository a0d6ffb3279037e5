import { rmSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isSystemError } from '../../base/errors.ts';
import { escaped } from '../writer.ts';
import { eachEntry } from './log-file.ts';

/** Writes the page of the run that a log tells of. */
export async function writeReport(path: string, logPath: string): Promise<void> {
  const { runPage } = await import('../result/run-html.ts');
  await writeFile(path, escaped(await runPage(eachEntry(logPath))));
}

/** With the first step of a run the page before is no longer true, and a run that is killed writes no other. */
export function dropReport(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // Where it cannot be removed, none can be written either; the run goes on.
  }
}

/** The page of a log, in place of the page before. Like a log, it is lost where it cannot be written. Whether there is one. */
export async function keepReport(path: string, logPath: string): Promise<boolean> {
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeReport(path, logPath);
    return true;
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return false;
  }
}
