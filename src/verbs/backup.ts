import { PassThrough, type Readable } from 'node:stream';
import { SNAPSHOT, writeBackup, type Manifest, type Member } from '../backup/archive.ts';
import type { Lock } from '../backup/encryption.ts';
import { SlipwayError } from '../base/errors.ts';
import type { Shell } from '../base/quote.ts';
import { SNAPSHOT_SCRIPT } from '../components/etcd.ts';
import type { Host } from '../config/cluster.ts';
import { stateOf, type Context } from '../phases/context/context.ts';
import { ownIdentity } from '../phases/context/identity.ts';
import { hasData, refuseSplitEtcd, votersOf } from '../view/members.ts';
import { runningOn, versionsOf } from '../view/running.ts';
import { readReachable } from './read-reachable.ts';
import type { OpenCluster } from './open/cluster.ts';
import { operatorFiles } from './state-copies.ts';

export interface BackupOptions {
  /** Where the file goes. */
  output: string;
  lock: Lock;
}

/** The inactivity timeout, in milliseconds. The host sends nothing while it test-restores the whole snapshot at low priority. */
const SILENCE = 60 * 60_000;

/**
 * Writes one encrypted file with a verified etcd snapshot and everything needed to restore it. Throws BACKUP_NO_MEMBER, BACKUP_NO_SPACE
 * (refused), BACKUP_UNPROVEN, BACKUP_FAILED (failed), and as writeBackup.
 */
export async function backup(open: OpenCluster, { output, lock }: BackupOptions): Promise<Manifest & Pick<Snapshot, 'proof'>> {
  const context = await readReachable(open);
  const member = memberToAsk(context);
  const kept = await operatorFiles(open, context);
  open.emit({ code: 'stage', stage: 'run', detail: `taking a snapshot on ${member.name}, and verifying it there` });
  const snapshot = await takeSnapshot(open, { context, member });
  const { cluster, versions } = context;
  const manifest = {
    cluster: cluster.name,
    id: ownIdentity(context).id!,
    taken: new Date(context.now).toISOString(),
    kubernetes: versionsOf(context, 'kube-apiserver')[0]?.version ?? versions.kubernetes,
    etcd: runningOn(context, member.name).versions.etcd ?? versions.etcd,
    proof: snapshot.proof,
  };
  const members = [...kept, snapshot.member];
  await writeBackup(output, { manifest, members, lock });
  return { version: 1, ...manifest, files: members.map(({ name, size, sha256 }) => ({ name, size, sha256 })) };
}

function memberToAsk(context: Context): Host {
  refuseSplitEtcd(context);
  const found = votersOf(context).find(
    (host) => hasData(context, host) && stateOf(context, host).units['etcd.service']?.active === 'active',
  );
  if (found) return found;
  throw new SlipwayError('no etcd member is running on the reachable hosts', {
    code: 'BACKUP_NO_MEMBER',
    category: 'refused',
    hint: 'slipway status shows what is wrong with it; slipway apply installs a cluster',
  });
}

interface Snapshot {
  proof: NonNullable<Manifest['proof']>;
  member: Member;
}

/** Resolves once the host has verified the snapshot. Its bytes are streamed on demand, and never stored unencrypted on this machine. */
async function takeSnapshot({ runner }: OpenCluster, { context, member }: { context: Context; member: Host }): Promise<Snapshot> {
  const proven: Shell = context.render(SNAPSHOT_SCRIPT.template, SNAPSHOT_SCRIPT.data);
  const script = `${proven}
printf '%s %s %s %s ' "$s_revision" "$s_keys" "$s_hash" "$(stat -c %s "$s_dir/db")"
sha256sum <"$s_dir/db"
cat "$s_dir/db"`;
  const stdout = new PassThrough({ highWaterMark: 1 << 20 });
  (await runner(member.name)).run(script, { stdout, silentMs: SILENCE }).then(
    ({ code, stderr }) => (code === 0 ? stdout.end() : stdout.destroy(refusal(member, { code, stderr }))),
    (error: unknown) => stdout.destroy(error as Error),
  );
  const { line, rest } = await firstLine(stdout);
  const [revision, keys, hash, size, sha256] = line.split(' ');
  const proof = { revision: Number(revision), keys: Number(keys), hash: Number(hash) };
  return { proof, member: { name: SNAPSHOT, size: Number(size), sha256: sha256!, read: () => rest } };
}

async function firstLine(stream: Readable): Promise<{ line: string; rest: AsyncIterable<Uint8Array> }> {
  const chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  let head = Buffer.alloc(0);
  while (!head.includes('\n')) {
    const next = await chunks.next();
    if (next.done) break;
    head = Buffer.concat([head, next.value]);
  }
  const end = head.indexOf('\n');
  async function* rest(): AsyncGenerator<Uint8Array> {
    yield head.subarray(end + 1);
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  return { line: head.toString('latin1', 0, end), rest: rest() };
}

/** Maps the exit codes of etcd/snapshot.sh.hbs to errors. */
function refusal({ name }: Host, { code, stderr }: { code: number; stderr: string }): SlipwayError {
  const about = { where: { host: name }, evidence: stderr.trim() };
  if (code === 28)
    return new SlipwayError('not enough disk space to verify the snapshot', {
      ...{ code: 'BACKUP_NO_SPACE', category: 'refused', ...about },
      hint: `free disk space on ${name}; slipway restore --discard deletes data kept by earlier restores`,
    });
  if (code === 65)
    return new SlipwayError('the snapshot does not match the data in etcd; no backup was written', {
      ...{ code: 'BACKUP_UNPROVEN', category: 'failed', ...about },
      hint: 'Run the command again. If it fails again, the disk or etcd data on that host is damaged: run slipway verify and check the etcd log',
    });
  return new SlipwayError('etcd returned no snapshot', {
    ...{ code: 'BACKUP_FAILED', category: 'failed', ...about },
    hint: 'slipway verify shows what is wrong with etcd',
  });
}
