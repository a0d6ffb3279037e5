import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SlipwayError } from '../../base/errors.ts';
import { SCHEMA_COMMENT, SCHEMA_FILE } from '../../config/editor-schema.ts';
import { jsonSchemaText } from '../../config/generated.ts';
import { createFile, tryCreating } from '../../config/replace.ts';
import { document } from '../writer.ts';
import { aborted, type Person } from '../ask/person.ts';
import type { Wizard } from './wizard.ts';

/** Before the first question: the file can be written, and one that is there is only replaced by somebody who says so. */
export async function mayWrite({ options, file, say }: Wizard, person: Person | undefined): Promise<void> {
  if (options.file === '-') return;
  await tryCreating(file);
  if (options.force === true || !existsSync(file)) return;
  if (person !== undefined) {
    say(`There is a cluster file at ${options.file} already.`);
    if ((await person.confirm({ message: 'Write a new one in its place?', default: false })) === true) return;
    throw aborted();
  }
  throw new SlipwayError(`There is a cluster file at ${options.file} already`, {
    code: 'CLUSTER_FILE_EXISTS',
    category: 'usage',
    where: { file },
    hint: 'Name another file, or add --force to replace it.',
  });
}

/** Writes the cluster file and, beside it, the schema for editors. Standard output has no such place, so the comment that names the schema is dropped. */
export async function writeDraft({ options, io, file }: Wizard, text: string): Promise<void> {
  if (options.file === '-') return void io.stdout.write(document(text.replace(`${SCHEMA_COMMENT}\n#\n`, '')));
  await createFile(join(dirname(file), SCHEMA_FILE), jsonSchemaText());
  await createFile(file, text);
}
