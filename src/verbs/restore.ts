import { resolve } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import semver from 'semver';
import { discard as discardPlaybook, restore as memberPlaybook, restoreFromBackup } from '../../playbooks/restore.ts';
import { SNAPSHOT, type Backup, type Manifest } from '../backup/archive.ts';
import { SlipwayError } from '../base/errors.ts';
import { exists } from '../base/files.ts';
import { sh } from '../base/quote.ts';
import { flagReplacing } from '../components/kube-apiserver.ts';
import { etcdMembers } from '../components/topology.ts';
import type { Cluster } from '../config/cluster.ts';
import { keepVersion } from '../config/edit.ts';
import { loadCluster } from '../config/load.ts';
import { createFile } from '../config/replace.ts';
import type { LocalHandler } from '../engine/materials.ts';
import { runPipeline, together, type Finish } from '../engine/pipeline.ts';
import type { SendParameters, SnapshotToRestore } from '../phases/restore-backup.ts';
import type { RestoreFrom } from '../phases/restore.ts';
import { accepted, ENCRYPTED_BY, encryptionKeyName } from '../pki/rotation.ts';
import { bringBackState } from '../pki/state-files.ts';
import { stateDirectory } from '../pki/state.ts';
import { END_RESTORE, knownMembers } from '../view/members.ts';
import { snapshotOf, versionsRunning } from '../view/upgrades.ts';
import { apply } from './apply.ts';
import { FIXED_CHECK, refuseOtherFields } from './fixed-in-backup.ts';
import { WITHOUT_ETCD } from './guards/changes.ts';
import type { OpenCluster } from './open/cluster.ts';
import { lockPathOf } from './open/store.ts';
import { applying } from './planning.ts';
import { renewCopies, working, type Confirm } from './run.ts';

export interface RestoreOptions extends RestoreFrom {
  confirm: Confirm;
}

/** Brings etcd back from the one member that is left of it. */
export async function restore(open: OpenCluster, { confirm, ...from }: RestoreOptions): Promise<Finish> {
  return runPipeline({
    ...working(open),
    playbook: memberPlaybook(from, Date.now()),
    gather: () => open.gather({ reach: { beside: 'servers' } }),
    confirm: (plan, { context }) => confirm({ plan, context, diffs: {} }),
  });
}

/**
 * Puts beside the cluster file what the operator has lost of it: the state directory, cluster.lock, and the file itself. What is there stays as it is. Returns the
 * paths that were written. Throws STATE_OF_ANOTHER_CLUSTER (refused), CLUSTER_FILE_UNWRITABLE (usage).
 */
export async function bringBackFiles(file: string, { manifest, files }: Pick<Backup, 'manifest' | 'files'>): Promise<string[]> {
  const clusterFile = resolve(file);
  const state = new Map([...files].flatMap(([name, bytes]) => (name.startsWith('state/') ? [[name.slice('state/'.length), bytes]] : [])));
  const directory = stateDirectory(clusterFile, manifest.cluster);
  const written = (await bringBackState(directory, { files: state, cluster: manifest.cluster })) === 'written' ? [directory] : [];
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

/** Whether a backup can be restored with the cluster file, if there is one. Throws as refuseOtherCluster and refuseOtherFields. */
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
      hint: 'Name the cluster file of that cluster with -f, or a path without a file: it comes back from the backup.',
    });
}

/** Throws BACKUP_FOREIGN and BACKUP_OTHER_VERSION (refused). */
export function refuseOtherCluster({ name, kubernetes }: Pick<Cluster, 'name' | 'kubernetes'>, manifest: Manifest): void {
  refuseOtherName({ name }, manifest);
  if (semver.minor(kubernetes.version) === semver.minor(manifest.kubernetes)) return;
  throw new SlipwayError(`the backup is of Kubernetes ${manifest.kubernetes}, and the cluster file has ${kubernetes.version}`, {
    code: 'BACKUP_OTHER_VERSION',
    category: 'refused',
    hint: `Write ${manifest.kubernetes} to the cluster file as spec.kubernetes.version, and restore again; slipway upgrade goes on from there. Hosts with another version are given back first: slipway reset`,
  });
}

/** Milliseconds without a byte in either direction. */
const SILENCE = 10 * 60_000;

/** What etcd had, wherever that is kept. */
export interface Snapshot extends Pick<SnapshotToRestore, 'size' | 'sha256'> {
  /** ISO 8601. */
  taken: string;
  /** The state directory is that of its time, which may be before a rotation. */
  withKeys: boolean;
  /** The version that has written it, where that may be newer than the hosts'. */
  etcd?: string | undefined;
  read(): AsyncIterable<Uint8Array>;
}

export function snapshotIn({ manifest, snapshot }: Backup): Snapshot {
  const { size, sha256 } = manifest.files.find(({ name }) => name === SNAPSHOT)!;
  return { size, sha256, taken: manifest.taken, withKeys: true, etcd: semver.valid(manifest.etcd) ?? undefined, read: snapshot };
}

/**
 * What the last upgrade has saved before it changed anything. Throws RESTORE_NO_SNAPSHOT (refused) where there is none of the version that the cluster has: an
 * older API server wrote it, and is to read it. Throws as refuseDroppedKey.
 */
export async function snapshotBeforeUpgrade(open: OpenCluster): Promise<Snapshot> {
  const { context } = await open.gather({ without: 'telling' });
  const version = versionsRunning(context).at(-1) ?? context.versions.kubernetes;
  const found = snapshotOf(context, version);
  if (found === undefined)
    throw new SlipwayError(`no host has what etcd had before an upgrade from ${version}`, {
      code: 'RESTORE_NO_SNAPSHOT',
      category: 'refused',
      hint:
        knownMembers(context) === undefined
          ? `slipway restore FILE takes a backup; for one of another version, ${WITHOUT_ETCD}`
          : 'slipway upgrade --rollback first takes the cluster back to the version that it had then; slipway restore FILE takes a backup',
    });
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
      hint: 'look at the file and its disk there; slipway restore FILE takes a backup',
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
 * Unlike a backup, a snapshot brings no keys along. Throws RESTORE_KEY_DROPPED (refused) where a key was dropped since it was taken, or nothing in it was
 * encrypted with the oldest key that is left. That an older key is named in it says nothing: etcd's file keeps what was written over.
 */
export async function refuseDroppedKey(
  { cluster, state, runner }: OpenCluster,
  { host, path, taken }: { host: string; path: string; taken: string },
): Promise<void> {
  const keys = state.inventory().secrets['encryption-key'];
  if (keys === undefined || flagReplacing(cluster, 'encryption-key') !== undefined) return;
  const { generation, oldestSince = 0 } = accepted(keys)[0]!;
  const mark = `${ENCRYPTED_BY}${encryptionKeyName(generation)}:`;
  const { code } = await (await runner(host)).run(sh`grep -qF ${mark} ${path}`, { silentMs: SILENCE });
  if (code === 0 && Date.parse(taken) >= oldestSince) return;
  throw new SlipwayError(`the Secrets in ${path} are encrypted with a key that slipway secrets rotate has dropped since`, {
    code: 'RESTORE_KEY_DROPPED',
    category: 'refused',
    where: { host },
    hint: 'a backup of that time has its keys with it: slipway restore FILE',
  });
}

/** Gives etcd the data of a snapshot, and makes of the hosts what the cluster file says. Wherever it was ended, it can be begun again. */
export async function restoreSnapshot(open: OpenCluster, { snapshot, confirm }: { snapshot: Snapshot; confirm: Confirm }): Promise<Finish> {
  const { size, sha256 } = snapshot;
  const playbook = restoreFromBackup({ size, sha256, run: open.lock.run, at: Date.now() });
  const whom = { strangers: { restoring: snapshot.withKeys }, restoredEtcd: snapshot.etcd };
  const pipeline = applying(open, { confirm, playbook, restoring: true, whom });
  const finish = await runPipeline({
    ...pipeline,
    operator: (gathered) => {
      const { materials, local } = pipeline.operator(gathered);
      return { materials, local: { ...local, 'send-snapshot': (parameters, doing) => send(parameters as SendParameters, doing) } };
    },
    // The hosts have forgotten those of before, and the apply that follows may find nothing to change.
    record: ({ context }) => renewCopies(open, context),
  });
  if (finish.kind === 'declined') return finish;
  // Somebody has agreed to all of it.
  const applied = await apply(open, { confirm: async () => true, restoring: true });
  for (const { name } of etcdMembers(open.cluster)) await (await open.runner(name)).run(END_RESTORE);
  return together(finish, applied);

  async function send({ host, path }: SendParameters, { progress, signal }: Parameters<LocalHandler>[1]): Promise<void> {
    const script = sh`umask 077\ncat >${path}\n[ "$(sha256sum <${path})" = ${`${sha256}  -`} ]`;
    const stdin = Readable.from(telling(snapshot, (percent) => progress(`${host} has ${percent} % of the snapshot`)));
    const { code, stderr } = await (await open.runner(host)).run(script, { stdin, silentMs: SILENCE, signal });
    if (code === 0) return;
    throw new SlipwayError(`the snapshot did not arrive whole on ${host}`, {
      code: 'RESTORE_NOT_SENT',
      category: 'failed',
      where: { host },
      evidence: stderr.trim(),
      hint: 'run the same command again: it is sent anew',
    });
  }
}

/** The bytes of a snapshot; `progress` hears of every tenth that was taken. */
async function* telling({ read, size }: Snapshot, progress: (percent: number) => void): AsyncGenerator<Uint8Array> {
  let [taken, told] = [0, 0];
  for await (const chunk of read()) {
    yield chunk;
    const percent = 10 * Math.floor((10 * (taken += chunk.length)) / size);
    if (percent > told) progress((told = percent));
  }
}

/** Deletes the data that restores have put aside. */
export async function discard(open: OpenCluster, { confirm }: { confirm: Confirm }): Promise<Finish> {
  return runPipeline({
    ...working(open),
    playbook: discardPlaybook,
    // It takes no keys, and makes room for a restore that has brought older ones back already.
    gather: () => open.gather({ strangers: { restoring: true } }),
    confirm: (plan, { context }) => confirm({ plan, context, diffs: {} }),
  });
}
