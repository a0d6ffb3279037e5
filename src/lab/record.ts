import { readFile, readdir, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import writeFileAtomic from 'write-file-atomic';
import { SlipwayError } from '../base/errors.ts';
import { unlessMissing } from '../base/files.ts';
import type { Role } from '../config/cluster.ts';
import { formats, refuseNewer } from '../formats/versions.ts';
import { checkName } from './names.ts';
import { labRoot, stateRoot } from './paths.ts';

/** Written by `up` before it creates anything, so that `down` can find everything after an interruption. */
export interface LabRecord {
  format: 1;
  name: string;
  /** `making` until every host accepts SSH logins. */
  state: 'making' | 'up';
  createdAt: string;
  /** The third octet of the lab's 10.x network, and part of its link names. */
  number: number;
  range: string;
  gateway: string;
  bridge: string;
  offline: boolean;
  /** Hosts reach the package mirror and the name servers, but no other public address. */
  mirrorOnly?: boolean;
  /** Further networks that hosts may reach, in CIDR notation. */
  allow?: readonly string[];
  serviceCidr: string;
  directory: string;
  directoryMade: boolean;
  /** Files written into `directory`, with the sha256 of what was written. */
  files: Record<string, string>;
  user: string;
  /** Additional packages in its images, sorted. */
  packages?: readonly string[];
  /** The snapshot that it was made from. */
  from?: string;
  hosts: readonly LabHostRecord[];
}

export interface LabHostRecord {
  name: string;
  address: string;
  release: string;
  roles: readonly Role[];
  /** The nspawn machine name. Its link on this machine has the prefix `vb-`. */
  machine: string;
  /** The directory of its image. */
  image: string;
  /** A virtual machine instead of a container. */
  vm?: boolean;
  /** Snapshot directories that are layered over the image, topmost first. Absent if the host was created directly from the image. */
  layers?: readonly string[];
}

export const kindOf = ({ vm }: Pick<LabHostRecord, 'vm'>): 'container' | 'virtual machine' =>
  vm === true ? 'virtual machine' : 'container';

function recordFile(name: string): string {
  return join(labRoot(name), 'lab.json');
}

export async function readRecord(name: string): Promise<LabRecord | undefined> {
  const text = await unlessMissing(readFile(recordFile(name), 'utf8'));
  if (text === undefined) return undefined;
  const record = JSON.parse(text) as LabRecord;
  refuseNewer(formats.lab, record.format, { file: recordFile(name) });
  return record;
}

export async function writeRecord(record: LabRecord): Promise<void> {
  await mkdir(labRoot(record.name), { recursive: true, mode: 0o755 });
  await writeFileAtomic(recordFile(record.name), JSON.stringify(record, null, 2) + '\n');
}

/** All labs of this machine, by name. */
export async function readRecords(): Promise<LabRecord[]> {
  const names = (await unlessMissing(readdir(stateRoot()))) ?? [];
  const records = await Promise.all(names.sort().map((name) => readRecord(name).catch(() => undefined)));
  return records.filter((record) => record !== undefined);
}

/** The record of a lab that must exist; LAB_NAME or LAB_UNKNOWN otherwise. */
export async function requireRecord(name: string): Promise<LabRecord> {
  checkName(name);
  const record = await readRecord(name);
  if (record !== undefined) return record;
  throw new SlipwayError(`there is no lab "${name}" on this machine`, {
    code: 'LAB_UNKNOWN',
    category: 'usage',
    hint: `Make it with \`slipway lab up --name ${name}\`, or see \`slipway lab status\`.`,
  });
}

export function requireHost(record: LabRecord, host: string): LabHostRecord {
  const found = record.hosts.find((h) => h.name === host);
  if (found !== undefined) return found;
  throw new SlipwayError(`lab "${record.name}" has no host "${host}"`, {
    code: 'LAB_HOST_UNKNOWN',
    category: 'usage',
    hint: `Its hosts: ${record.hosts.map((h) => h.name).join(', ')}.`,
  });
}
