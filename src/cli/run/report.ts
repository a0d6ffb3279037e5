import { rmSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isSystemError } from '../../base/errors.ts';
import { withoutSecrets } from '../result/formatted.ts';
import { escaped } from '../writer.ts';
import { entriesOf, type Entry } from './log-file.ts';

/** Writes the page of a run. */
export async function writeReport(path: string, entries: readonly Entry[]): Promise<void> {
  await writeFile(path, escaped((await import('../result/run-html.ts')).runPage(withoutSecrets(entries))));
}

/** With the first step of a run the page before is no longer true, and a run that is killed writes no other. */
export function dropReport(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // Where it cannot be removed, none can be written either; the run goes on.
  }
}

/** The page of a log, in place of the page before, unless the run has begun nothing. Like a log, it is lost where it cannot be written. Whether there is one. */
export async function keepReport(path: string, logPath: string): Promise<boolean> {
  try {
    const entries = await entriesOf(logPath);
    if (!entries.some(({ code }) => code === 'step.started')) return false;
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeReport(path, entries);
    return true;
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return false;
  }
}
