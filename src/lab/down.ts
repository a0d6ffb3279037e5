import { rmdir } from 'node:fs/promises';
import { isCode } from '../base/errors.ts';
import { count } from '../base/words.ts';
import { removeFiles } from './files.ts';
import { removeTree } from './fs.ts';
import { switchOff } from './host.ts';
import { removePartialImages } from './image.ts';
import { checkName } from './names.ts';
import { withLock } from './lock.ts';
import { restoreMachineSettings } from './machine.ts';
import { networkDown } from './network.ts';
import { allLabsLock, hostRoot, labLock, labRoot, stateRoot } from './paths.ts';
import { requireMachine } from './prerequisites.ts';
import { removePartialSnapshots } from './snapshot.ts';
import { readRecord, readRecords } from './record.ts';
import type { LabRecord } from './record.ts';

export interface LabDownOptions {
  /** Default `lab`. */
  name?: string;
  onProgress?: (text: string) => void;
}

/**
 * Removes a lab, or what a killed run left of it: processes, links, rules, disks, and the files it wrote unless they were modified. A
 * missing lab is not an error. Images stay in the cache. Errors: LAB_BUSY, LAB_HOST_STUCK, and those of `requireMachine`.
 */
export async function labDown(options: LabDownOptions = {}): Promise<void> {
  const { name = 'lab', onProgress = () => undefined } = options;
  checkName(name);
  await requireMachine();
  await withLock(labLock(name), { wait: false, what: `lab "${name}"` }, async () => {
    const record = await readRecord(name);
    if (record !== undefined) onProgress(`removing ${count(record.hosts.length, 'host')}`);
    await (record === undefined ? removeTree(labRoot(name)) : remove(record));
  });
  await removePartialImages();
  await removePartialSnapshots();
  await removeIfEmpty(stateRoot());
}

/** Removes whatever still exists of the resources in the record. The caller holds the lab's lock. */
export async function remove(record: LabRecord): Promise<void> {
  await Promise.all(record.hosts.map((host) => switchOff(record, host)));
  await networkDown(record);
  await removeFiles(record);
  await withLock(allLabsLock(), { wait: true, what: 'all labs' }, async () => {
    // The record is removed last, so that the next `down` can resume an interrupted one.
    await Promise.all(record.hosts.map(({ name }) => removeTree(hostRoot(record.name, name))));
    if ((await readRecords()).every(({ name }) => name === record.name)) await restoreMachineSettings();
    await removeTree(labRoot(record.name));
  });
}

async function removeIfEmpty(directory: string): Promise<void> {
  try {
    await rmdir(directory);
  } catch (error) {
    if (!isCode(error, 'ENOENT', 'ENOTEMPTY')) throw error;
  }
}
