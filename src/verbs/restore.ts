import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import semver from 'semver';
import { afterRestore, discard as discardPlaybook, restore as memberPlaybook, restoreFromBackup } from '../../playbooks/restore.ts';
import { SNAPSHOT, type Backup, type Manifest } from '../backup/archive.ts';
import { newCipher, WAS_ENCRYPTED } from '../backup/state-cipher.ts';
import { SlipwayError } from '../base/errors.ts';
import { exists } from '../base/files.ts';
import { sh } from '../base/quote.ts';
import { etcdMembers } from '../components/topology.ts';
import type { Cluster } from '../config/cluster.ts';
import { keepVersion } from '../config/edit.ts';
import { loadCluster } from '../config/load.ts';
import { createFile } from '../config/replace.ts';
import type { LocalHandler } from '../engine/materials.ts';
import { runPipeline, together, type Finish } from '../engine/pipeline.ts';
import type { Context } from '../phases/context/context.ts';
import { withInstalledSettings } from '../phases/context/as-installed.ts';
import type { SendParameters, SnapshotToRestore } from '../phases/restore-backup.ts';
import { needsFullApply, removedHostNames } from '../phases/restore-hosts.ts';
import type { RestoreFrom } from '../phases/restore.ts';
import { restoreStateDirectory, type Encryption } from '../pki/state-files.ts';
import { stateDirectory } from '../pki/state.ts';
import { END_RESTORE } from '../view/members.ts';
import { localSnapshots } from '../view/snapshots.ts';
import { apply } from './apply.ts';
import { FIXED_CHECK, refuseOtherFields } from './fixed-in-backup.ts';
import type { OpenCluster } from './open/cluster.ts';
import { lockPathOf } from '../artifacts/lock-file.ts';
import { applying } from './planning.ts';
import { readRemovals, writeRemovals } from './removals.ts';
import { repair } from './repair.ts';
import { refreshStateCopies, working, type Confirm } from './run.ts';
import { takeLocalSnapshots } from './take-snapshots.ts';

export interface RestoreOptions extends RestoreFrom {
  confirm: Confirm;
}

/** Restores etcd from its one surviving member. */
export async function restore(open: OpenCluster, { confirm, ...from }: RestoreOptions): Promise<Finish> {
  return runPipeline({
    ...working(open),
    playbook: memberPlaybook(from, Date.now()),
    gather: () => open.gather({ reach: { beside: 'servers' } }),
    confirm: (plan, { context }) => confirm({ plan, context, diffs: {} }),
  });
}

/** The passphrase for a state directory that is about to be created; undefined: it is not to be encrypted. */
export type StatePassphrase = (original: { wasEncrypted: boolean }) => Promise<string | undefined>;

/**
 * Restores the local files that are missing: the state directory, cluster.lock and the cluster file. Existing ones are not changed. Returns
 * the paths that were written. Throws STATE_OF_ANOTHER_CLUSTER (refused), CLUSTER_FILE_UNWRITABLE (usage).
 */
export async function restoreLocalFiles(
  file: string,
  { manifest, files }: Pick<Backup, 'manifest' | 'files'>,
  passphrase: StatePassphrase,
): Promise<string[]> {
  const clusterFile = resolve(file);
  const state = new Map([...files].flatMap(([name, bytes]) => (name.startsWith('state/') ? [[name.slice('state/'.length), bytes]] : [])));
  const directory = stateDirectory(clusterFile, manifest.cluster);
  const encryption = async (): Promise<Encryption | undefined> => {
    const given = await passphrase({ wasEncrypted: files.has(WAS_ENCRYPTED) });
    return given === undefined ? undefined : newCipher(given);
  };
  const written =
    (await restoreStateDirectory(directory, { files: state, cluster: manifest.cluster, encryption })) === 'written' ? [directory] : [];
  for (const [path, text] of [
    [lockPathOf(clusterFile), () => files.get('cluster.lock')!.toString()],
    [clusterFile, () => keepVersion(files.get('cluster.yaml')!.toString(), manifest.kubernetes)],
  ] as const) {
    if (await exists(path)) continue;
    await createFile(path, text());
    written.push(path);
  }
  return written;
}

/** Checks that the backup can be restored with the cluster file, if there is one. Throws as refuseOtherCluster and refuseOtherFields. */
export async function refuseOtherFile(
  { file, skipCheck }: Pick<OpenCluster, 'file' | 'skipCheck'>,
  { manifest, files }: Backup,
): Promise<void> {
  if (!(await exists(file))) return;
  const { cluster } = await loadCluster(file);
  refuseOtherCluster(cluster, manifest);
  if (!skipCheck.includes(FIXED_CHECK)) refuseOtherFields(cluster, { files, file });
}

/** Throws BACKUP_FOREIGN (refused). */
export function refuseOtherName({ name }: Pick<Cluster, 'name'>, manifest: Manifest): void {
  if (name !== manifest.cluster)
    throw new SlipwayError(`this is a backup of the cluster ${manifest.cluster}, and the cluster file is of ${name}`, {
      code: 'BACKUP_FOREIGN',
      category: 'refused',
      hint: 'Name the cluster file of that cluster with -f, or a path without a file: the file is restored from the backup.',
    });
}

/** Throws BACKUP_FOREIGN and BACKUP_OTHER_VERSION (refused). */
export function refuseOtherCluster({ name, kubernetes }: Pick<Cluster, 'name' | 'kubernetes'>, manifest: Manifest): void {
  refuseOtherName({ name }, manifest);
  if (semver.minor(kubernetes.version) === semver.minor(manifest.kubernetes)) return;
  throw new SlipwayError(`the backup is of Kubernetes ${manifest.kubernetes}, and the cluster file has ${kubernetes.version}`, {
    code: 'BACKUP_OTHER_VERSION',
    category: 'refused',
    hint: `Write ${manifest.kubernetes} to the cluster file as spec.kubernetes.version, and restore again; slipway upgrade can upgrade it afterward. Reset hosts with another version first: slipway reset`,
  });
}

/** The inactivity timeout of a transfer, in milliseconds. */
export const SILENCE = 10 * 60_000;

/** An etcd snapshot, wherever it is stored. */
export interface Snapshot extends Pick<SnapshotToRestore, 'size' | 'sha256'> {
  /** ISO 8601. */
  taken: string;
  /** The snapshot comes with the state directory of its time, which may predate a rotation. */
  withKeys: boolean;
  /** The etcd version that wrote it, if that may be newer than the hosts' version. */
  etcd?: string | undefined;
  read(): AsyncIterable<Uint8Array>;
}

export function snapshotIn({ manifest, snapshot }: Backup): Snapshot {
  const { size, sha256 } = manifest.files.find(({ name }) => name === SNAPSHOT)!;
  return { size, sha256, taken: manifest.taken, withKeys: true, etcd: semver.valid(manifest.etcd) ?? undefined, read: snapshot };
}

export interface SnapshotRestore {
  snapshot: Snapshot;
  confirm: Confirm;
  /** Confirms the second plan, which can only be made once etcd has the data. */
  confirmRest: Confirm;
}

/**
 * Restores a snapshot to etcd, then brings the hosts back into service. Pending edits of the cluster file are left to apply, unless hosts
 * have to be installed or reconfigured anyway; `pending` counts their steps. An interrupted restore can always be run again.
 */
export async function restoreSnapshot(
  open: OpenCluster,
  { snapshot, confirm, confirmRest }: SnapshotRestore,
): Promise<Finish & { pending?: number }> {
  const { size, sha256 } = snapshot;
  const { directory } = open.state;
  const noted = await readRemovals(directory);
  // The state of the hosts before anything was changed.
  let found = { needsApply: true, removed: noted };
  let before: Context | undefined;
  const pipeline = applying(open, {
    playbook: restoreFromBackup({ size, sha256, run: open.lock.run, at: Date.now(), removed: noted }),
    intent: { verb: 'restore', driftOnly: false },
    whom: { strangers: { restoring: snapshot.withKeys }, restoredEtcd: snapshot.etcd },
    retain: (context) => (needsFullApply(context) ? context : withInstalledSettings(context)),
    async confirm(proposal) {
      if (!(await confirm(proposal))) return false;
      before = proposal.context;
      found = { needsApply: needsFullApply(proposal.context), removed: removedHostNames(proposal.context, noted) };
      // Recorded now, because the restore erases the API's record of removed hosts and this run may be interrupted.
      await writeRemovals(directory, found.removed);
      return true;
    },
  });
  const finish = await runPipeline({
    ...pipeline,
    operator: (gathered) => {
      const { materials, local } = pipeline.operator(gathered);
      return { materials, local: { ...local, 'send-snapshot': (parameters, doing) => send(parameters as SendParameters, doing) } };
    },
    // The hosts have discarded their previous copies, and the following run may have nothing to change.
    record: ({ context }) => refreshStateCopies(open, context),
  });
  if (finish.kind === 'declined') return finish;
  const intent = { verb: 'restore', driftOnly: !found.needsApply } as const;
  const rest = { confirm: confirmRest, intent, playbook: afterRestore(found) };
  const { finish: second, pending } = found.needsApply ? { finish: await apply(open, rest), pending: 0 } : await repair(open, rest);
  if (second.kind === 'declined') return second;
  for (const { name } of etcdMembers(open.cluster)) await (await open.runner(name)).run(END_RESTORE);
  // The backup's state directory may lack the key that encrypts the local snapshots.
  if (snapshot.withKeys && before && localSnapshots(before).length > 0) await takeLocalSnapshots(open, before);
  return { ...together(finish, second), ...(pending > 0 && { pending }) };

  async function send({ host, path }: SendParameters, { progress, signal }: Parameters<LocalHandler>[1]): Promise<void> {
    const script = sh`umask 077\ncat >${path}\n[ "$(sha256sum <${path})" = ${`${sha256}  -`} ]`;
    const stdin = Readable.from(withProgress(snapshot, (percent) => progress(`${host} has ${percent} % of the snapshot`)));
    const { code, stderr } = await (await open.runner(host)).run(script, { stdin, silentMs: SILENCE, signal });
    if (code === 0) return;
    throw new SlipwayError(`the snapshot was transferred incompletely to ${host}`, {
      code: 'RESTORE_NOT_SENT',
      category: 'failed',
      where: { host },
      evidence: stderr.trim(),
      hint: 'run the same command again: it is sent again',
    });
  }
}

/** Yields the bytes of a snapshot, and calls `progress` after every 10 percent. */
async function* withProgress({ read, size }: Snapshot, progress: (percent: number) => void): AsyncGenerator<Uint8Array> {
  let [taken, reported] = [0, 0];
  for await (const chunk of read()) {
    yield chunk;
    const percent = 10 * Math.floor((10 * (taken += chunk.length)) / size);
    if (percent > reported) progress((reported = percent));
  }
}

/** Deletes the previous etcd data that restores have kept. */
export async function discard(open: OpenCluster, { confirm }: { confirm: Confirm }): Promise<Finish> {
  return runPipeline({
    ...working(open),
    playbook: discardPlaybook,
    // This needs no keys, and may be freeing disk space for a restore that has already restored older keys.
    gather: () => open.gather({ strangers: { restoring: true } }),
    confirm: (plan, { context }) => confirm({ plan, context, diffs: {} }),
  });
}
