import { rmSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isSystemError } from '../../base/errors.ts';
import { escaped } from '../writer.ts';
import { eachEntry } from './log-file.ts';

/** Writes the HTML report of a run from its log. */
export async function writeReport(path: string, logPath: string): Promise<void> {
  const { runPage } = await import('../result/run-html.ts');
  await writeFile(path, escaped(await runPage(eachEntry(logPath))));
}

/** Deletes the previous report. It is out of date once the first step starts, and a killed run would not replace it. */
export function dropReport(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // If it cannot be removed, a new one cannot be written either. The run continues.
  }
}

/** Replaces the previous report, and returns whether that worked. As with logs, a write error does not fail the run. */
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
