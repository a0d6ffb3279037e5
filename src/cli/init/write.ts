import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SlipwayError } from '../../base/errors.ts';
import { SCHEMA_COMMENT, SCHEMA_FILE } from '../../config/editor-schema.ts';
import { jsonSchemaText } from '../../config/generated.ts';
import { createFile, checkCreatable } from '../../config/replace.ts';
import { document } from '../writer.ts';
import { aborted, type Prompter } from '../ask/prompter.ts';
import type { Wizard } from './wizard.ts';

/** Checks, before the first question, that the file can be written. Replacing an existing one needs --force or a confirmation. */
export async function checkCanWrite({ options, file, say }: Wizard, prompter: Prompter | undefined): Promise<void> {
  if (options.file === '-') return;
  await checkCreatable(file);
  if (options.force === true || !existsSync(file)) return;
  if (prompter !== undefined) {
    say(`There is a cluster file at ${options.file} already.`);
    if ((await prompter.confirm({ message: 'Write a new one in its place?', default: false })) === true) return;
    throw aborted();
  }
  throw new SlipwayError(`There is a cluster file at ${options.file} already`, {
    code: 'CLUSTER_FILE_EXISTS',
    category: 'usage',
    where: { file },
    hint: 'Name another file, or add --force to replace it.',
  });
}

/**
 * Writes the cluster file, with the JSON Schema for editors next to it. For stdout, no schema is written and the comment that refers to it
 * is dropped.
 */
export async function writeDraft({ options, io, file }: Wizard, text: string): Promise<void> {
  if (options.file === '-') return void io.stdout.write(document(text.replace(`${SCHEMA_COMMENT}\n#\n`, '')));
  await createFile(join(dirname(file), SCHEMA_FILE), jsonSchemaText());
  await createFile(file, text);
}
