import { readBackup, type Backup } from '../../backup/archive.ts';
import { wantsPassphrase } from '../../backup/encryption.ts';
import { SlipwayError } from '../../base/errors.ts';
import { age, size } from '../../base/words.ts';
import { DATA } from '../../components/etcd.ts';
import { isEtcdMember } from '../../components/topology.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { unfinishedRestoreFrom } from '../../phases/restore-backup.ts';
import { openLocalSnapshot, snapshotBeforeUpgrade } from '../../verbs/host-snapshots.ts';
import { readNodeNames } from '../../verbs/node-names.ts';
import {
  restoreLocalFiles,
  discard,
  refuseOtherFile,
  restore as restoreFrom,
  restoreSnapshot,
  snapshotIn,
  type Snapshot,
} from '../../verbs/restore.ts';
import type { Confirm } from '../../verbs/run.ts';
import { askKeys, askStatePassphrase } from '../ask/backup-keys.ts';
import { confirmByName, refuseWrongName } from '../ask/confirm-name.ts';
import { confirmPlan } from '../ask/confirm-plan.ts';
import type { Io } from '../io.ts';
import { ending } from '../result/ending.ts';
import { nextCommand } from '../result/next-command.ts';
import { planText } from '../result/plan-text.ts';
import { withSession, type CommandSession } from '../run/session.ts';
import { painter } from '../style.ts';
import type { Handler } from './command.ts';
import { globalOptions, type GlobalOptions } from './options.ts';

interface Call {
  options: GlobalOptions;
  io: Io;
  /** The value of `--confirm`. */
  name: string | undefined;
}

/**
 * Restores etcd from a backup, a local snapshot, the snapshot saved by an upgrade, or a surviving member, after the user confirms with the
 * cluster name.
 */
export const restore: Handler = async ({ args: [file], options: given }, io) => {
  const call: Call = { options: globalOptions(given), io, name: given['confirm'] as string | undefined };
  const member = given['fromMember'] as string | undefined;
  const [beforeUpgrade, discards] = [given['beforeUpgrade'] === true, given['discard'] === true];
  const snapshot = given['snapshot'] as string | true | undefined;
  const ways = [file !== undefined, snapshot !== undefined, member !== undefined, beforeUpgrade, discards].filter(Boolean);
  if (ways.length !== 1)
    throw new SlipwayError(
      ways.length === 0
        ? 'restore from what?'
        : 'only one of a backup, --snapshot, --before-upgrade, --from-member and --discard can be given',
      {
        code: 'OPTION_INVALID',
        category: 'usage',
        hint: 'slipway restore FILE, with a file from slipway backup; slipway restore --snapshot, for the newest local snapshot; or slipway restore --from-member HOST, with the surviving etcd member',
      },
    );
  if (file !== undefined) return fromBackup(await openBackup(file, { ...call, identity: given['identity'] as string | undefined }), call);
  if (snapshot !== undefined) return fromLocalSnapshot(snapshot === true ? undefined : snapshot, call);
  if (beforeUpgrade)
    return withSession('restore', call, async (session) => fromSnapshot(session, { snapshot: await snapshotBeforeUpgrade(session), call }));
  return member === undefined ? discardKept(call) : fromMember({ member, othersAreGone: given['othersAreGone'] === true }, call);
};

const openBackup = async (file: string, call: Call & { identity: string | undefined }): Promise<Backup> =>
  readBackup(file, await askKeys(file, { ...call, wantsPassphrase: await wantsPassphrase(file) }));

async function fromBackup(backup: Backup, call: Call): Promise<number> {
  const { options, io, name } = call;
  const { cluster } = backup.manifest;
  refuseWrongName(cluster, name);
  await refuseOtherFile(options, backup);
  const written = await restoreLocalFiles(options.file, backup, askStatePassphrase(call));
  if (written.length > 0) io.stderr.write(`From the backup: ${written.join(', ')}\n`);
  // Check again: a backup taken during an upgrade has the old cluster file, and any backup may contain an edit that apply refused.
  await refuseOtherFile(options, backup);
  return withSession('restore', { options, io }, (session) => fromSnapshot(session, { snapshot: snapshotIn(backup), call }));
}

const fromLocalSnapshot = (name: string | undefined, call: Call): Promise<number> =>
  withSession('restore', call, async (session) => {
    refuseWrongName(session.cluster.name, call.name);
    const { snapshot, chosen, all } = await openLocalSnapshot(session, name);
    const lines = all.map(
      (one) => `  ${one.name}  ${age(Date.now() - one.time)} old, ${size(one.bytes)}${one.name === chosen.name ? '  (selected)' : ''}`,
    );
    await session.settleDisplay();
    call.io.stderr.write(`Local snapshots:\n${lines.join('\n')}\n`);
    return fromSnapshot(session, { snapshot, call });
  });

async function fromSnapshot(session: CommandSession, { snapshot, call }: { snapshot: Snapshot; call: Call }): Promise<number> {
  const { name } = session.cluster;
  refuseWrongName(name, call.name);
  const confirm: Confirm = (proposal) => {
    const warning = unfinishedRestoreFrom(proposal.context, snapshot)
      ? `${name} has the data of this backup already, and keeps the changes made since it was restored.`
      : `All changes to ${name} since ${snapshot.taken} will be lost.`;
    return confirming(session, call, warning)(proposal);
  };
  const { options, io } = call;
  const confirmRest = confirmPlan(session, {
    options: { ...options, yes: options.yes || call.name !== undefined },
    io,
    note: 'etcd has the restored data, and these steps finish the restore. If you decline, run the same command again to resume.',
  });
  const { pending = 0, ...finish } = await restoreSnapshot(session, { snapshot, confirm, confirmRest });
  return ending(session, { finish, options, io, ...(pending > 0 && { pending }) }, (took) =>
    done(took, restoredMessage(session.cluster, snapshot)),
  );
}

/** The closing message of a restore from a snapshot. */
const restoredMessage = ({ name, addons }: Cluster, { taken }: Pick<Snapshot, 'taken'>): string[] => [
  `${name} is restored to its state at ${taken}, and is healthy.`,
  ...(addons.manifests.length > 0
    ? ['Objects from spec.addons.manifests were restored too: slipway apply updates them, and prunes those since removed from the files.']
    : []),
  `Any previous etcd data is kept in ${DATA}/before-restore-*: slipway restore --discard deletes it.`,
];

async function fromMember({ member: given, ...from }: { member: string; othersAreGone: boolean }, call: Call): Promise<number> {
  const { options, io, name } = call;
  return withSession('restore', { options: { ...options, limit: [given] }, io }, async (session) => {
    const [member, ...more] = session.limit!;
    if (more.length > 0)
      throw new SlipwayError(`--from-member takes one host, and ${given} are ${more.length + 1}`, {
        code: 'OPTION_INVALID',
        category: 'usage',
        hint: 'name the one whose etcd is to be kept',
      });
    refuseWrongName(session.cluster.name, name);
    const warning = `Writes not yet replicated to ${given} are lost, and the other members can never rejoin with their data.`;
    const finish = await restoreFrom(session, { ...from, confirm: confirming(session, call, warning) });
    const lost = session.cluster.hosts.filter((host) => isEtcdMember(host) && host.name !== member);
    const noted = await readNodeNames(session.state.directory);
    const nameOf = ({ named, name: written, address }: Host): string => (named ? written : (noted[address] ?? 'ITS-HOSTNAME'));
    return ending(session, { finish, options, io }, (took) =>
      done(took, [
        `${given} is etcd’s only member. Next, one after the other:`,
        ...lost
          .filter(({ named }) => !named)
          .map((host) => `  write name: ${nameOf(host)} to the line of ${host.address} in ${options.file}`),
        ...lost.map((host) => `  ${nextCommand(['remove', nameOf(host), '--dead'], { file: options.file })}`),
        `  ${nextCommand(['verify'], { file: options.file })}`,
        ...(lost.length === 0
          ? []
          : [
              'Do not let the lost members start again as they are: together they could form a second cluster, with the old data.',
              'Then join new members.',
            ]),
        `The previous data stays on the host, in ${DATA}/before-restore-*: slipway restore --discard deletes it.`,
      ]),
    );
  });
}

const discardKept = ({ options, io }: Call): Promise<number> =>
  withSession('restore', { options, io }, async (session) => {
    const finish = await discard(session, { confirm: confirmPlan(session, { options, io }) });
    return ending(session, { finish, options, io }, (took) =>
      done(took, [finish.kind === 'unchanged' ? 'there is no pre-restore data to delete.' : 'the pre-restore data is deleted.']),
    );
  });

const confirming =
  (session: CommandSession, { options, io, name }: Call, warning: string): Confirm =>
  async ({ plan, diffs, context: { cluster } }) => {
    await session.settleDisplay();
    io.stderr.write(`${planText(plan, { paint: painter(io.color.stderr), details: options.verbose, diffs })}\n`);
    return confirmByName({ name: cluster.name, given: name, warning }, { options, io });
  };

const done = (took: string, lines: readonly string[]): string => `Done in ${took}: ${lines.join('\n')}`;
