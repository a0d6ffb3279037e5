import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import { unlessMissing } from '../base/files.ts';
import { parseJson } from '../base/json.ts';
import { makePrivateDirectory, writePrivateFile } from '../pki/private-files.ts';
import { unwritable } from '../pki/state-files.ts';

/** A file of the state directory in which runs note something of each host, and which a cluster can do without. */
export interface Notes<T> {
  file: string;
  schema: z.ZodType<Record<string, T>>;
  /** What it says, as the end of a sentence. */
  says: string;
}

/** Throws STATE_DAMAGED (refused) when the state directory has something else there. */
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

/** Writes nothing where nothing changes. Throws as readNotes, and STATE_UNWRITABLE (failed). */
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
