import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import { unlessMissing } from '../base/files.ts';
import { parseJson } from '../base/json.ts';
import { makePrivateDirectory, writePrivateFile } from './private-files.ts';
import { unwritable } from './state-files.ts';

/** An optional file in the state directory in which runs record something about each host. */
export interface Notes<T> {
  file: string;
  schema: z.ZodType<Record<string, T>>;
  /** What the file records, worded to end a sentence. */
  says: string;
}

/** Throws STATE_DAMAGED (refused) if the file has unexpected content. */
export async function readNotes<T>(directory: string, notes: Notes<T>): Promise<Record<string, T>> {
  const file = join(directory, notes.file);
  const text = (await unlessMissing(readFile(file, 'utf8'))) ?? '{}';
  const noted = parseJson(text, notes.schema);
  if (noted !== undefined) return noted;
  throw new SlipwayError(`${file} is not what Slipway wrote there`, {
    code: 'STATE_DAMAGED',
    category: 'refused',
    where: { file },
    hint: `Remove it: it only records ${notes.says}.`,
  });
}

/** Writes only if the content changes. Throws like readNotes, and STATE_UNWRITABLE (failed). */
export async function changeNotes<T>(
  directory: string,
  notes: Notes<T>,
  change: (before: Record<string, T>) => Record<string, T>,
): Promise<void> {
  const before = await readNotes(directory, notes);
  const after = change(before);
  if (JSON.stringify(after) === JSON.stringify(before)) return;
  try {
    await makePrivateDirectory(directory);
    await writePrivateFile(join(directory, notes.file), `${JSON.stringify(after, null, 2)}\n`);
  } catch (error) {
    throw unwritable(directory, error, 'failed');
  }
}
