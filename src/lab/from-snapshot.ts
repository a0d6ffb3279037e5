import { chmod, cp, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { SlipwayError } from '../base/errors.ts';
import { copyDisk, isDirectory } from './fs.ts';
import { isFree, routesOfMachine } from './network.ts';
import { hostRoot, labRoot, snapshotRoot } from './paths.ts';
import { readRecords } from './record.ts';
import type { LabHostRecord, LabRecord } from './record.ts';
import type { SnapshotRecord } from './snapshot-record.ts';

/**
 * The record of a lab created from a snapshot, with a new name and directory. Hosts keep their addresses, because certificates and etcd
 * membership contain them.
 */
export function recordFrom(
  snapshot: SnapshotRecord,
  own: Pick<LabRecord, 'name' | 'directory' | 'directoryMade' | 'createdAt'>,
): LabRecord {
  const place = join(snapshotRoot(snapshot.label), 'hosts');
  // A virtual machine's disk is a full copy, without layers.
  const hosts = snapshot.lab.hosts.map((host) =>
    host.vm === true ? host : { ...host, layers: [join(place, host.name, 'upper'), ...(host.layers ?? [])] },
  );
  return { ...snapshot.lab, ...own, state: 'making', files: {}, from: snapshot.label, hosts };
}

/**
 * Throws LAB_SNAPSHOT_IN_USE if another lab has these addresses, and LAB_NO_NETWORK if this machine has a route to them. The caller holds
 * the lock of all labs.
 */
export async function refuseAddressConflict({ label, lab }: SnapshotRecord): Promise<void> {
  const twin = (await readRecords()).find(({ number }) => number === lab.number);
  if (twin !== undefined) {
    throw new SlipwayError(`lab "${twin.name}" has the addresses of snapshot "${label}", and two labs cannot share addresses`, {
      code: 'LAB_SNAPSHOT_IN_USE',
      category: 'refused',
      hint: `Take it down first: \`slipway lab down --name ${twin.name}\`.`,
    });
  }
  if (isFree(await routesOfMachine(), lab.range.replace(/\.0\/24$/, ''))) return;
  throw new SlipwayError(`a route of this machine leads to ${lab.range}, the network of snapshot "${label}"`, {
    code: 'LAB_NO_NETWORK',
    category: 'refused',
    hint: 'See `ip -4 route show table all`. The hosts of a snapshot must keep their original addresses.',
  });
}

/** Throws LAB_SNAPSHOT_BROKEN if an image or another snapshot that the hosts depend on is missing. */
export async function requireLayers({ label, lab }: SnapshotRecord): Promise<void> {
  for (const layer of lab.hosts.flatMap(({ layers = [], image }) => [...layers, image])) {
    if (await isDirectory(layer)) continue;
    throw new SlipwayError(`snapshot "${label}" depends on ${layer}, which is missing`, {
      code: 'LAB_SNAPSHOT_BROKEN',
      category: 'failed',
      where: { file: layer },
      hint: `Remove it and create it again: \`slipway lab snapshots --remove ${label}\`.`,
    });
  }
}

/** Creates a host's disk from a snapshot. /var is copied, because a directory that holds container overlays cannot itself be a layer. */
export async function diskFrom(lab: LabRecord, host: LabHostRecord): Promise<void> {
  const directory = hostRoot(lab.name, host.name);
  const kept = join(snapshotRoot(lab.from!), 'hosts', host.name);
  const copy = (name: string): Promise<void> => copyDisk([join(kept, name)], join(directory, name));
  await mkdir(directory, { recursive: true });
  if (host.vm === true) return copy('disk.img');
  for (const name of ['root', 'work', 'upper']) await mkdir(join(directory, name));
  await chmod(join(directory, 'upper'), 0o755);
  await copy('var');
}

export async function keysFrom(lab: LabRecord): Promise<void> {
  await cp(join(snapshotRoot(lab.from!), 'ssh'), join(labRoot(lab.name), 'ssh'), { recursive: true });
}
