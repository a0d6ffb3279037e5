import { cp, mkdir, readdir, readFile, rm, rmdir, writeFile } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { sha256Of } from '../base/digest.ts';
import { isCode, SlipwayError } from '../base/errors.ts';
import { SCHEMA_FILE } from '../config/editor-schema.ts';
import { jsonSchemaText } from '../config/generated.ts';
import { loadCluster } from '../config/load.ts';
import { clusterFile } from './layout.ts';
import { labRoot } from './paths.ts';
import { writeRecord } from './record.ts';
import type { LabRecord } from './record.ts';

const names = ['cluster.yaml', SCHEMA_FILE, 'known_hosts', 'id_ed25519', 'id_ed25519.pub'];

/** Throws LAB_FILE_EXISTS if writing the lab's files would overwrite an existing file. */
export async function refuseForeignFiles(directory: string, files: readonly string[] = names): Promise<void> {
  const there = files.find((name) => existsSync(join(directory, name)));
  if (there === undefined) return;
  throw new SlipwayError(`${there} exists in ${directory}`, {
    code: 'LAB_FILE_EXISTS',
    category: 'usage',
    where: { file: join(directory, there) },
    hint: 'The lab overwrites no file that it did not write: choose another directory.',
  });
}

/** Writes the cluster file and the files that it refers to, and returns their sha256 digests by name. */
export async function writeFiles(record: LabRecord): Promise<Record<string, string>> {
  const ssh = join(labRoot(record.name), 'ssh');
  await writeFile(join(ssh, 'cluster.yaml'), clusterFile(record));
  await writeFile(join(ssh, SCHEMA_FILE), jsonSchemaText());
  return copyFiles(record, ssh, names);
}

/** Restores any of the lab's files that were deleted, with their original content. */
export async function restoreFiles({ name: lab, directory }: LabRecord): Promise<void> {
  const kept = join(labRoot(lab), 'ssh');
  for (const name of await readdir(kept)) if (names.includes(name)) await cp(join(kept, name), join(directory, name), { force: false });
}

/**
 * Copies files and directories into the lab's directory. Files are recorded before they are written. Directories are not recorded, so
 * `down` keeps them.
 */
export async function copyFiles(record: LabRecord, from: string, files: readonly string[]): Promise<Record<string, string>> {
  const written: Record<string, string> = {};
  for (const name of files) {
    const sum = await digest(join(from, name));
    if (sum !== undefined) written[name] = sum;
  }
  await writeRecord({ ...record, files: written });
  await mkdir(record.directory, { recursive: true });
  for (const name of files) await cp(join(from, name), join(record.directory, name), { recursive: true });
  return written;
}

/**
 * The entries of a lab's directory that a snapshot includes: the lab's files, the lock file, and the state directory of this cluster only.
 * Throws like `loadCluster`.
 */
export async function keptFiles(directory: string): Promise<string[]> {
  const file = join(directory, 'cluster.yaml');
  const ofRuns = existsSync(file) ? ['cluster.lock', `${(await loadCluster(file)).cluster.name}.state`] : [];
  return (await readdir(directory)).filter((name) => [...names, ...ofRuns].includes(name));
}

/** Removes the lab's files unless they were modified, and the directory if the lab created it and it is empty. */
export async function removeFiles(record: LabRecord): Promise<void> {
  for (const [name, written] of Object.entries(record.files)) {
    const file = join(record.directory, name);
    if ((await digest(file)) === written) await rm(file, { force: true });
  }
  if (!record.directoryMade) return;
  try {
    await rmdir(record.directory);
  } catch (error) {
    if (!isCode(error, 'ENOENT', 'ENOTEMPTY')) throw error;
  }
}

/** The sha256 of a file; undefined where there is none. */
async function digest(file: string): Promise<string | undefined> {
  try {
    return sha256Of(await readFile(file));
  } catch (error) {
    if (isCode(error, 'ENOENT', 'EISDIR')) return undefined;
    throw error;
  }
}
