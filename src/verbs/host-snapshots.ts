import { basename } from 'node:path/posix';
import { PassThrough } from 'node:stream';
import { SlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { andMore } from '../base/words.ts';
import { flagReplacing } from '../components/kube-apiserver.ts';
import { LOCAL_SNAPSHOTS } from '../components/snapshots.ts';
import type { Context } from '../phases/context/context.ts';
import { accepted, ENCRYPTED_BY, encryptionKeyName } from '../pki/rotation.ts';
import { knownMembers } from '../view/members.ts';
import { isReadableBy, localSnapshots, type LocalSnapshot } from '../view/snapshots.ts';
import { snapshotOf, versionsRunning } from '../view/upgrades.ts';
import { WITHOUT_ETCD } from '../checks/guards/changes.ts';
import type { OpenCluster } from './open/cluster.ts';
import { SILENCE, type Snapshot } from './restore.ts';

/** Opens the named local snapshot, or the newest on any member, and lists all of them. Throws as chooseSnapshot and snapshotOnHost. */
export async function openLocalSnapshot(
  open: OpenCluster,
  name: string | undefined,
): Promise<{ snapshot: Snapshot; chosen: LocalSnapshot; all: LocalSnapshot[] }> {
  const { context } = await open.gather({ without: 'telling' });
  const chosen = chooseSnapshot(context, name);
  return { snapshot: await snapshotOnHost(open, chosen), chosen, all: localSnapshots(context) };
}

/** `name` may also be the name or path of the file. Throws RESTORE_NO_SNAPSHOT and BACKUP_OTHER_VERSION (refused). */
export function chooseSnapshot(context: Context, name: string | undefined): LocalSnapshot {
  const all = localSnapshots(context);
  const chosen = name === undefined ? all[0] : all.find((one) => one.name === basename(name, '.db'));
  if (chosen === undefined) {
    const names = all.map((one) => one.name);
    throw new SlipwayError(`no reachable etcd member has ${name ? `the snapshot ${name}` : 'a snapshot'} in ${LOCAL_SNAPSHOTS}`, {
      code: 'RESTORE_NO_SNAPSHOT',
      category: 'refused',
      hint: names.length > 0 ? `available, newest first: ${andMore(names, 15)}` : 'restore a backup instead: slipway restore FILE',
    });
  }
  const { version } = context.cluster.kubernetes;
  if (isReadableBy(chosen, version)) return chosen;
  throw new SlipwayError(`the snapshot ${chosen.name} is of Kubernetes ${chosen.kubernetes}, and the cluster file has ${version}`, {
    code: 'BACKUP_OTHER_VERSION',
    category: 'refused',
    where: { host: chosen.host },
    hint: 'name a snapshot of the same or the previous minor version; slipway status -o json lists them',
  });
}

/**
 * The snapshot that the last upgrade saved before changing anything. Throws RESTORE_NO_SNAPSHOT (refused) if there is none of the running
 * version: it must be read by the API server version that wrote it. Throws as snapshotOnHost.
 */
export async function snapshotBeforeUpgrade(open: OpenCluster): Promise<Snapshot> {
  const { context } = await open.gather({ without: 'telling' });
  const version = versionsRunning(context).at(-1) ?? context.versions.kubernetes;
  const found = snapshotOf(context, version);
  if (found === undefined)
    throw new SlipwayError(`no host has an etcd snapshot from before an upgrade from ${version}`, {
      code: 'RESTORE_NO_SNAPSHOT',
      category: 'refused',
      hint:
        knownMembers(context) === undefined
          ? `slipway restore FILE restores a backup; for one of another version, ${WITHOUT_ETCD}`
          : 'slipway upgrade --rollback first rolls the cluster back to the version of its snapshot; slipway restore FILE restores a backup',
    });
  return snapshotOnHost(open, found);
}

/** A snapshot file on a host, to be streamed through this machine. Throws RESTORE_NO_SNAPSHOT (refused), and as refuseDroppedKey. */
async function snapshotOnHost(open: OpenCluster, found: { host: string; path: string }): Promise<Snapshot> {
  const runner = await open.runner(found.host);
  const { stdout } = await runner.run(sh`stat -c %s ${found.path} && date -u -r ${found.path} +%FT%TZ && sha256sum <${found.path}`, {
    silentMs: SILENCE,
  });
  const [, size, taken, sha256] = /^(\d+)\n(\S+Z)\n([0-9a-f]{64}) /.exec(stdout) ?? [];
  if (size === undefined)
    throw new SlipwayError(`${found.path} cannot be read`, {
      code: 'RESTORE_NO_SNAPSHOT',
      category: 'refused',
      where: { host: found.host },
      hint: 'check the file and its disk there; slipway restore FILE restores a backup',
    });
  await refuseDroppedKey(open, { ...found, taken: taken! });
  const read = (): AsyncIterable<Uint8Array> => {
    const stream = new PassThrough();
    runner.run(sh`cat ${found.path}`, { stdout: stream, silentMs: SILENCE }).then(
      () => stream.end(),
      (error: unknown) => stream.destroy(error as Error),
    );
    return stream;
  };
  return { size: Number(size), sha256: sha256!, taken: taken!, withKeys: false, read };
}

/**
 * Unlike a backup, a snapshot includes no keys. Throws RESTORE_KEY_DROPPED (refused) if a key was dropped after it was taken, or
 * none of its Secrets is encrypted with the oldest remaining key. Finding an older key's name proves nothing, because etcd's file
 * retains overwritten data.
 */
export async function refuseDroppedKey(
  { cluster, state, runner }: OpenCluster,
  { host, path, taken }: { host: string; path: string; taken: string },
): Promise<void> {
  const keys = state.inventory().secrets['encryption-key'];
  if (keys === undefined || flagReplacing(cluster, 'encryption-key') !== undefined) return;
  const { generation, oldestSince = 0 } = accepted(keys)[0]!;
  const mark = `${ENCRYPTED_BY}${encryptionKeyName(generation)}:`;
  // A cluster without Secrets has nothing encrypted at all.
  const script = sh`grep -qF ${mark} ${path} || ! grep -qF ${ENCRYPTED_BY} ${path}`;
  const { code } = await (await runner(host)).run(script, { silentMs: SILENCE });
  if (code === 0 && Date.parse(taken) >= oldestSince) return;
  throw new SlipwayError(`the Secrets in ${path} are encrypted with a key that slipway secrets rotate has dropped since`, {
    code: 'RESTORE_KEY_DROPPED',
    category: 'refused',
    where: { host },
    hint: 'a backup from that time includes its keys: slipway restore FILE',
  });
}
