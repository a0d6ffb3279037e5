import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { SlipwayError } from '../base/errors.ts';
import { count } from '../base/words.ts';
import { checkNetwork, withAccess } from './access.ts';
import { run } from './command.ts';
import { makeDisk } from './disk.ts';
import type { DiskOptions } from './disk.ts';
import { remove } from './down.ts';
import { copyFiles, refuseForeignFiles, restoreFiles, writeFiles } from './files.ts';
import { isDirectory } from './fs.ts';
import { diskFrom, keysFrom, recordFrom, refuseAddressConflict, requireLayers } from './from-snapshot.ts';
import { switchOn, waitForLogin } from './host.ts';
import { image } from './image.ts';
import type { ImageKind } from './image.ts';
import { layout } from './layout.ts';
import { checkName } from './names.ts';
import { withLock } from './lock.ts';
import { raiseMachineSettings } from './machine.ts';
import { freeNetwork, networkUp, routesOfMachine } from './network.ts';
import { allLabsLock, labLock, labRoot, snapshotRoot } from './paths.ts';
import { requireMachine } from './prerequisites.ts';
import { readRecord, readRecords, writeRecord } from './record.ts';
import type { LabRecord } from './record.ts';
import { mirrorAndDns } from './services.ts';
import { readSnapshots, requireSnapshot } from './snapshot-record.ts';
import type { SnapshotRecord } from './snapshot-record.ts';

export interface LabUpOptions {
  /** Default `lab`. Several labs can exist at once. */
  name?: string;
  /** How many hosts in all, control planes included; default 3. */
  hosts?: number;
  /** Default 1; these also run etcd. */
  controlPlanes?: number;
  /** How many hosts, counted from the last, are virtual machines with their own kernel. The others are containers. Default 0. */
  vms?: number | 'all';
  /** No outbound access from the lab's network, as in an air-gapped site. */
  offline?: boolean;
  /** Hosts reach the package mirror and the name servers, but no other public address. */
  mirrorOnly?: boolean;
  /** Private or link-local networks that hosts may reach, in CIDR notation. Replaces the list of an existing lab or a snapshot. */
  allow?: readonly string[];
  /** Debian releases, one per host. The last one applies to the remaining hosts. Default bookworm. */
  releases?: readonly string[];
  /** Debian packages to preinstall on all hosts. Each set of packages gets its own image, which is built once. */
  packages?: readonly string[];
  /** The label of a snapshot that supplies the hosts, addresses and files. The hosts cannot be configured further in that case. */
  from?: string;
  /** Where cluster.yaml, known_hosts and the key are written; default the current directory. */
  directory?: string;
  /** The SSH user, default root. Any other user gets sudo. */
  user?: string;
  /** The sudo password of `user`. If undefined, sudo needs none. */
  sudoPassword?: string;
  onProgress?: (text: string) => void;
}

/** A lab that is up. All paths are absolute. */
export interface Lab {
  name: string;
  directory: string;
  clusterFile: string;
  identityFile: string;
  knownHosts: string;
  user: string;
  hosts: readonly { name: string; address: string; release: string; vm?: boolean }[];
}

/**
 * Creates a lab. For an existing lab, powers on stopped hosts and restores missing files. Returns when the user can log in to every host.
 * The remains of a killed `up` are removed first.
 *
 * Errors: LAB_EXISTS if the lab exists with other hosts, LAB_FILE_EXISTS if an unrelated file would be overwritten, LAB_BUSY, LAB_NAME,
 * LAB_SIZE, LAB_RELEASE, LAB_PACKAGE, LAB_USER, LAB_NOT_ROOT, LAB_NOT_LINUX, LAB_PREREQUISITES, LAB_NO_MIRROR, LAB_NO_NETWORK,
 * LAB_IMAGE_FAILED, LAB_HOST_SILENT, LAB_COMMAND_FAILED. With a snapshot, also LAB_SNAPSHOT_UNKNOWN, LAB_SNAPSHOT_IN_USE,
 * LAB_SNAPSHOT_BROKEN.
 */
export async function labUp(options: LabUpOptions = {}): Promise<Lab> {
  const { name = 'lab' } = options;
  checkName(name);
  checkUser(options.user ?? 'root');
  options.packages?.forEach(checkPackage);
  options.allow?.forEach(checkNetwork);
  await requireMachine({ vms: options.vms !== undefined });
  const record = await withLock(labLock(name), { wait: false, what: `lab "${name}"` }, async () => {
    const before = await readRecord(name);
    if (before?.state === 'up') return again(withAccess(before, options), options);
    if (before !== undefined) await remove(before);
    return options.from === undefined ? make(name, options) : makeFrom(await requireSnapshot(options.from), name, options);
  });
  const { directory, user, hosts } = record;
  const at = (file: string): string => join(directory, file);
  return { name, directory, clusterFile: at('cluster.yaml'), identityFile: at('id_ed25519'), knownHosts: at('known_hosts'), user, hosts };
}

async function make(name: string, options: LabUpOptions): Promise<LabRecord> {
  const { onProgress = () => undefined } = options;
  const directory = resolve(options.directory ?? '.');
  await refuseForeignFiles(directory);
  const images = new Map<string, string>();
  for (const host of hostsOf(options))
    if (!images.has(imageKey(host))) images.set(imageKey(host), await image({ ...host, packages: packagesOf(options) }, onProgress));
  const record = await announce(async () => withAccess(await newRecord({ ...options, name, directory }, images), options));
  const ssh = join(labRoot(name), 'ssh');
  await mkdir(ssh, { recursive: true, mode: 0o700 });
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', `slipway-lab-${name}`, '-f', join(ssh, 'id_ed25519')], { bound: true });
  await connect(record);
  onProgress(`starting ${count(record.hosts.length, 'host')}`);
  const disk: DiskOptions = { publicKey: await readFile(join(ssh, 'id_ed25519.pub'), 'utf8'), sudoPassword: options.sudoPassword };
  const keys = await Promise.all(
    record.hosts.map(async (host) => {
      const lines = await makeDisk(record, host, disk);
      await switchOn(record, host);
      return lines;
    }),
  );
  await writeFile(join(ssh, 'known_hosts'), keys.flat().join('\n') + '\n');
  await answer(record, onProgress);
  return complete(record, await writeFiles(record));
}

/** Creates a lab whose hosts boot from the disks of a snapshot. */
async function makeFrom(snapshot: SnapshotRecord, name: string, options: LabUpOptions): Promise<LabRecord> {
  const { onProgress = () => undefined } = options;
  const directory = resolve(options.directory ?? '.');
  await refuseForeignFiles(directory, snapshot.files);
  await requireLayers(snapshot);
  const record = await announce(async () => {
    await refuseAddressConflict(snapshot);
    const own = { name, directory, directoryMade: !(await isDirectory(directory)), createdAt: new Date().toISOString() };
    return withAccess(recordFrom(snapshot, own), options);
  });
  await connect(record);
  await keysFrom(record);
  await Promise.all(
    record.hosts.map(async (host) => {
      await diskFrom(record, host);
      await switchOn(record, host);
    }),
  );
  await answer(record, onProgress);
  return complete(record, await copyFiles(record, join(snapshotRoot(snapshot.label), 'files'), snapshot.files));
}

const connect = async (record: LabRecord): Promise<void> => networkUp(record, record.offline ? [] : await mirrorAndDns());

async function complete(record: LabRecord, files: LabRecord['files']): Promise<LabRecord> {
  const up: LabRecord = { ...record, state: 'up', files };
  await writeRecord(up);
  return up;
}

/** Writes the lab's record before anything is created. `decide` runs under the lock of all labs. */
async function announce(decide: () => Promise<LabRecord>): Promise<LabRecord> {
  return withLock(allLabsLock(), { wait: true, what: 'all labs' }, async () => {
    const record = await decide();
    await writeRecord(record);
    await raiseMachineSettings({ forward: !record.offline });
    return record;
  });
}

/** A record with an unused lab number and network. */
async function newRecord(
  options: LabUpOptions & { name: string; directory: string },
  images: ReadonlyMap<string, string>,
): Promise<LabRecord> {
  const { name, directory, offline = false, user = 'root' } = options;
  const { number, prefix } = freeNetwork(
    await routesOfMachine(),
    [...(await readRecords()), ...(await readSnapshots()).map(({ lab }) => lab)].map((lab) => lab.number),
  );
  return {
    format: 1,
    name,
    state: 'making',
    createdAt: new Date().toISOString(),
    number,
    range: `${prefix}.0/24`,
    gateway: `${prefix}.1`,
    bridge: `slab${String(number)}`,
    offline,
    serviceCidr: '10.96.0.0/16',
    directory,
    directoryMade: !(await isDirectory(directory)),
    files: {},
    user,
    packages: packagesOf(options),
    hosts: hostsOf(options, { number, prefix }).map((host) => ({ ...host, image: images.get(imageKey(host))! })),
  };
}

/** Starts the hosts of an existing lab, also after this machine has rebooted. */
async function again(record: LabRecord, options: LabUpOptions): Promise<LabRecord> {
  const same = (host: ImageKind & { name: string }): string => `${host.name} ${imageKey(host)}`;
  const asked = [options.hosts, options.controlPlanes, options.releases, options.vms].every((each) => each === undefined)
    ? record.hosts
    : hostsOf(options);
  if (
    asked.map(same).join() !== record.hosts.map(same).join() ||
    (options.packages !== undefined && packagesOf(options).join() !== packagesOf(record).join()) ||
    (options.user ?? record.user) !== record.user ||
    (options.from ?? record.from) !== record.from ||
    (options.offline ?? record.offline) !== record.offline
  ) {
    throw new SlipwayError(`lab "${record.name}" already exists with different settings`, {
      code: 'LAB_EXISTS',
      category: 'usage',
      where: { file: record.directory },
      hint: `Remove it with \`slipway lab down --name ${record.name}\`, or choose another name.`,
    });
  }
  await announce(async () => record);
  await connect(record);
  for (const host of record.hosts) await switchOn(record, host);
  await answer(record, options.onProgress ?? (() => undefined));
  await restoreFiles(record);
  return record;
}

async function answer(record: LabRecord, onProgress: (text: string) => void): Promise<void> {
  await Promise.all(
    record.hosts.map(async (host) => {
      await waitForLogin(record, host);
      onProgress(`${host.name} answers at ${host.address}`);
    }),
  );
}

const imageKey = ({ release, vm }: ImageKind): string => `${release} ${String(vm === true)}`;

const packagesOf = ({ packages }: Pick<LabUpOptions, 'packages'>): string[] => [...new Set(packages)].sort();

function hostsOf(
  { hosts = 3, controlPlanes = 1, releases = ['bookworm'], vms }: LabUpOptions,
  network = { number: 0, prefix: '' },
): ReturnType<typeof layout> {
  return layout({ hosts, controlPlanes, releases, vms: vms === 'all' ? hosts : vms, ...network });
}

function checkUser(user: string): void {
  if (/^[a-z_][a-z0-9_-]{0,30}$/.test(user)) return;
  throw new SlipwayError(`"${user}" cannot be the name of a user`, {
    code: 'LAB_USER',
    category: 'usage',
    hint: 'Use lower-case letters, digits, dashes and underscores.',
  });
}

/** Debian Policy, 5.6.1. mmdebstrap would treat any other name as a file or a pattern. */
function checkPackage(name: string): void {
  if (/^[a-z0-9][a-z0-9+.-]+$/.test(name)) return;
  throw new SlipwayError(`"${name}" is not a Debian package name`, {
    code: 'LAB_PACKAGE',
    category: 'usage',
    hint: 'Give each package separately: --package haproxy --package conntrack.',
  });
}
