import { cp, mkdir, readdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SlipwayError } from '../base/errors.ts';
import { count } from '../base/words.ts';
import { run } from './command.ts';
import { keptFiles } from './files.ts';
import { checkLabel, checkName } from './names.ts';
import { shutDown, switchOn, waitForLogin } from './host.ts';
import { copyDisk, removeTree } from './fs.ts';
import { unlessBusy, withLock } from './lock.ts';
import { allLabsLock, hostRoot, labLock, labRoot, snapshotRoot, snapshotsRoot, snapshotLock } from './paths.ts';
import { requireMachine } from './prerequisites.ts';
import { readRecords, requireRecord } from './record.ts';
import type { LabRecord } from './record.ts';
import { readSnapshot, readSnapshots, requireSnapshot, snapshotFile } from './snapshot-record.ts';
import type { SnapshotRecord } from './snapshot-record.ts';

export interface LabSnapshotOptions {
  /** The lab; default `lab`. */
  name?: string;
  label: string;
  onProgress?: (text: string) => void;
}

/**
 * Shuts down a lab's hosts, saves their disks, the lab's keys, the cluster file, the lock file and the state directory under a label, and
 * powers the hosts on again. Errors: LAB_SNAPSHOT_EXISTS, LAB_NAME, LAB_LABEL, LAB_UNKNOWN, LAB_INCOMPLETE, LAB_HOST_STUCK, LAB_BUSY, and
 * those of `requireMachine` and `loadCluster`.
 */
export async function labSnapshot({ name = 'lab', label, onProgress = () => undefined }: LabSnapshotOptions): Promise<SnapshotRecord> {
  checkName(name);
  checkLabel(label);
  await requireMachine();
  return withLock(labLock(name), { wait: false, what: `lab "${name}"` }, () =>
    withLock(snapshotLock(label), { wait: false, what: `snapshot "${label}"` }, async () => {
      const lab = await requireRecord(name);
      if (lab.state !== 'up') throw incomplete(lab);
      if ((await readSnapshot(label)) !== undefined) throw exists(label);
      const files = await keptFiles(lab.directory);
      onProgress(`shutting down ${count(lab.hosts.length, 'host')}`);
      await Promise.all(lab.hosts.map((host) => shutDown(lab, host)));
      onProgress('copying their disks');
      const record = await keep(lab, label, files);
      for (const host of lab.hosts) await switchOn(lab, host);
      await Promise.all(lab.hosts.map((host) => waitForLogin(lab, host)));
      return record;
    }),
  );
}

/** Writes the snapshot to a temporary directory, and renames it when it is complete. */
async function keep(lab: LabRecord, label: string, files: readonly string[]): Promise<SnapshotRecord> {
  const place = snapshotRoot(label);
  const partial = `${place}.partial`;
  await removeTree(partial);
  try {
    for (const { name } of lab.hosts) await mkdir(join(partial, 'hosts', name), { recursive: true });
    await Promise.all(
      lab.hosts.map(({ name, vm }) => {
        const from = hostRoot(lab.name, name);
        const disk = vm === true ? ['disk.img'] : ['upper', 'var'];
        return copyDisk(
          disk.map((each) => join(from, each)),
          join(partial, 'hosts', name),
        );
      }),
    );
    await cp(join(labRoot(lab.name), 'ssh'), join(partial, 'ssh'), { recursive: true });
    await mkdir(join(partial, 'files'));
    for (const file of files)
      await cp(join(lab.directory, file), join(partial, 'files', file), { recursive: true, preserveTimestamps: true });
    const record: SnapshotRecord = { format: 1, label, createdAt: new Date().toISOString(), lab, files };
    await writeFile(snapshotFile(partial), JSON.stringify(record, null, 2) + '\n', { flush: true });
    await rename(partial, place);
    return record;
  } finally {
    await removeTree(partial);
  }
}

export interface LabSnapshotStatus {
  label: string;
  /** The lab that it was taken of. */
  lab: string;
  createdAt: string;
  hosts: readonly string[];
  /** Bytes on this machine's disk. */
  bytes: number;
  /** The labs whose hosts use it as a layer. */
  usedBy: readonly string[];
}

/** All snapshots of this machine, by label. */
export async function labSnapshots(): Promise<LabSnapshotStatus[]> {
  const labs = await readRecords();
  const records = await readSnapshots();
  return Promise.all(
    records.map(async ({ label, createdAt, lab }) => ({
      ...{ label, lab: lab.name, createdAt },
      hosts: lab.hosts.map(({ name }) => name),
      bytes: Number((await run('du', ['--summarize', '--block-size=1', snapshotRoot(label)])).split(/\s/)[0]),
      usedBy: labs.filter((each) => dependsOnSnapshot(each, label)).map((each) => each.name),
    })),
  );
}

/** Removes a snapshot. Errors: LAB_SNAPSHOT_UNKNOWN, and LAB_SNAPSHOT_IN_USE if a lab or another snapshot depends on it. */
export async function removeSnapshot(label: string): Promise<void> {
  checkLabel(label);
  await requireMachine();
  await withLock(snapshotLock(label), { wait: false, what: `snapshot "${label}"` }, async () => {
    const partial = `${snapshotRoot(label)}.partial`;
    // New labs are recorded under this lock, so none can start to use the snapshot meanwhile.
    await withLock(allLabsLock(), { wait: true, what: 'all labs' }, async () => {
      await requireSnapshot(label);
      const labs = (await readRecords()).filter((lab) => dependsOnSnapshot(lab, label)).map(({ name }) => `lab "${name}"`);
      const others = (await readSnapshots()).filter(({ lab }) => dependsOnSnapshot(lab, label)).map((other) => `snapshot "${other.label}"`);
      if (labs.length + others.length > 0) throw inUse(label, [...labs, ...others]);
      await rename(snapshotRoot(label), partial);
    });
    await removeTree(partial);
  });
}

/** Removes partial snapshots that killed runs left behind, except those that another run is creating. */
export async function removePartialSnapshots(): Promise<void> {
  for (const name of await readdir(snapshotsRoot()).catch(() => [])) {
    const label = /^(.+)\.partial$/.exec(name)?.[1];
    if (label === undefined) continue;
    await unlessBusy(snapshotLock(label), () => removeTree(join(snapshotsRoot(), name)));
  }
}

const dependsOnSnapshot = (lab: LabRecord, label: string): boolean =>
  lab.hosts.some(({ layers = [] }) => layers.some((layer) => layer.startsWith(`${snapshotRoot(label)}/`)));

function exists(label: string): SlipwayError {
  return new SlipwayError(`snapshot "${label}" already exists`, {
    code: 'LAB_SNAPSHOT_EXISTS',
    category: 'usage',
    hint: `Choose another label, or remove it: \`slipway lab snapshots --remove ${label}\`.`,
  });
}

function inUse(label: string, by: readonly string[]): SlipwayError {
  return new SlipwayError(`snapshot "${label}" is in use by ${by.join(', ')}`, {
    code: 'LAB_SNAPSHOT_IN_USE',
    category: 'refused',
    hint: 'Remove those first.',
  });
}

function incomplete({ name }: LabRecord): SlipwayError {
  return new SlipwayError(`lab "${name}" is not complete`, {
    code: 'LAB_INCOMPLETE',
    category: 'refused',
    hint: `An \`up\` was killed: \`slipway lab up --name ${name}\` begins again.`,
  });
}
