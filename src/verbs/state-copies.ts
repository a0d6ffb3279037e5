import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { memberOf, sealed, type Manifest, type Member } from '../backup/archive.ts';
import type { Lock } from '../backup/encryption.ts';
import { WAS_ENCRYPTED } from '../backup/state-cipher.ts';
import { sha256Of } from '../base/digest.ts';
import { messageOf, SlipwayError } from '../base/errors.ts';
import { scriptOf } from '../base/scripts.ts';
import { STATE_COPIES } from '../components/backup.ts';
import { isServer, servers } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { readClusterFile } from '../config/load.ts';
import { wasRead, type Context } from '../phases/context/context.ts';
import { clusterId, everyHost } from '../phases/context/gather.ts';
import { ownIdentity } from '../phases/context/identity.ts';
import { writePrivateFile } from '../pki/private-files.ts';
import { INVENTORY, readKeyFile } from '../pki/state-files.ts';
import { fixedValues } from '../view/fixed.ts';
import { readReachable } from './read-reachable.ts';
import { FIXED_VALUES } from './fixed-in-backup.ts';
import { NAMES, readNodeNames } from './node-names.ts';
import { readNotes } from '../pki/notes.ts';
import type { OpenCluster } from './open/cluster.ts';
import { lockPathOf } from '../artifacts/lock-file.ts';
import { REMOVALS } from './removals.ts';

/**
 * The file that lists the copies that a state directory includes or supersedes, ending with its own. Every copy contains this list, so an
 * older copy can be recognized, and changes by another operator are never overwritten.
 */
export const KNOWN = 'copies';
/** More copies than are ever made between two contacts with a host. */
const REMEMBERED = 500;

type Operator = Pick<OpenCluster, 'file' | 'state'>;

/** All of the cluster's files on the operator's machine, and the values that a restore compares them with. */
export async function operatorFiles({ file, state }: Operator, context: Context): Promise<Member[]> {
  const clusterFile = resolve(file);
  const names = await readNodeNames(state.directory);
  return [
    memberOf('cluster.yaml', await readClusterFile(clusterFile)),
    memberOf('cluster.lock', await lockBeside(clusterFile)),
    memberOf(FIXED_VALUES, `${JSON.stringify(fixedValues(context), null, 2)}\n`),
    ...[...(await state.files())].map(([name, bytes]) => memberOf(`state/${name}`, bytes)),
    ...(Object.keys(names).length > 0 ? [memberOf(`state/${NAMES.file}`, JSON.stringify(names))] : []),
    memberOf(`state/${REMOVALS.file}`, JSON.stringify(await readNotes(state.directory, REMOVALS))),
    ...((await readKeyFile(state.directory)) ? [memberOf(WAS_ENCRYPTED, '')] : []),
  ];
}

const lockBeside = (clusterFile: string): Promise<Buffer> =>
  readFile(lockPathOf(clusterFile)).catch((error: unknown) => {
    throw new SlipwayError(`cluster.lock is copied with the state directory, but cannot be read: ${messageOf(error)}`, {
      code: 'STATE_NOT_COPIED',
      category: 'failed',
      where: { file: lockPathOf(clusterFile) },
      hint: 'restore it from version control, or regenerate it: slipway artifacts lock',
    });
  });

/** The name of a copy changes whenever a certificate is issued or a key is generated. */
export const nameOf = (inventory: Buffer): string => sha256Of(inventory).slice(0, 16);

export const namesIn = (text: string): string[] => text.split('\n').filter((name) => /^[\da-f]{16}$/.test(name));

export async function knownIn(directory: string): Promise<string[]> {
  return namesIn(await readFile(join(directory, KNOWN), 'utf8').catch(() => ''));
}

export async function ownName({ state }: Operator): Promise<string | undefined> {
  const inventory = (await state.files()).get(INVENTORY);
  return inventory && nameOf(inventory);
}

/**
 * Stores an encrypted copy of the operator's files on the hosts. Throws STATE_COPY_NEWER (refused) if a host has a copy that this state
 * directory does not know, and STATE_NOT_COPIED (failed).
 */
export async function copyState(
  open: OpenCluster,
  { context, hosts, lock }: { context: Context; hosts: readonly Host[]; lock: Lock },
): Promise<void> {
  const { cluster, state } = open;
  const { directory } = state;
  const name = (await ownName(open))!;
  const known = [...(await knownIn(directory)).filter((one) => one !== name), name].slice(-REMEMBERED);
  const text = `${known.join('\n')}\n`;
  await writePrivateFile(join(directory, KNOWN), text);
  const members = [...(await operatorFiles(open, context)), memberOf(`state/${KNOWN}`, text)];
  const manifest: Omit<Manifest, 'version' | 'files'> = {
    cluster: cluster.name,
    id: ownIdentity({ clusterId: await clusterId(state), inventory: state.inventory() }).id!,
    taken: new Date().toISOString(),
    kubernetes: cluster.kubernetes.version,
  };
  const copy = await buffer(await sealed({ manifest, members, lock }));

  const script = scriptOf('verbs/copy-state', {
    ...{ KNOWN: known.join(' '), PLACE: STATE_COPIES, NAME: name, SHA: sha256Of(copy) },
    RECIPIENTS: 'recipients' in lock ? lock.recipients.join('\n') : '',
  });
  await everyHost(hosts, async ({ name: host }) => {
    const { code, stdout, stderr } = await (await open.runner(host)).run(script, { stdin: copy });
    if (code === 65) throw newer(host, stdout.trim());
    if (code !== 0) throw notCopied(host, stderr.trim());
  });
}

/** The hosts that store copies: the control planes and etcd members that were read. */
export const keepers = (context: Context): Host[] => servers(context.cluster).filter((host) => wasRead(context, host));

/** Copies the state directory on request, and returns the hosts that now have it. If none can be read, throws the first one's error. */
export async function pushState(open: OpenCluster, lock: Lock): Promise<string[]> {
  const context = await readReachable(open);
  const hosts = keepers(context);
  if (hosts.length === 0) throw context.unread!.find(({ host }) => isServer(host))!.error;
  await copyState(open, { context, hosts, lock });
  return hosts.map(({ name }) => name);
}

const newer = (host: string, since: string): SlipwayError =>
  new SlipwayError(`since ${since} there is a copy of the state directory with changes that this one lacks`, {
    code: 'STATE_COPY_NEWER',
    category: 'refused',
    where: { host },
    hint: 'the cluster was changed from another state directory: slipway state pull fetches those changes',
  });

const notCopied = (host: string, evidence: string): SlipwayError =>
  new SlipwayError('the state directory could not be copied to the host', {
    code: 'STATE_NOT_COPIED',
    category: 'failed',
    where: { host },
    evidence,
    hint: 'free disk space on the host, then: slipway state push',
  });
