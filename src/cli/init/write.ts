import { existsSync } from 'node:fs';
import { SlipwayError } from '../../base/errors.ts';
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

export async function writeDraft({ options, io, file }: Wizard, text: string): Promise<void> {
  if (options.file === '-') io.stdout.write(document(text));
  else await createFile(file, text);
}
