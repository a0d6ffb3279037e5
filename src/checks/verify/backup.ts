import { age, size } from '../../base/words.ts';
import { BACKUP_PROBE } from '../../components/backup.ts';
import { isEtcdMember } from '../../components/topology.ts';
import { placeOf, scheduledBackups, STATE_BEHIND } from '../../view/backups.ts';
import { knownMembers } from '../../view/members.ts';
import { list, verdict, warning, type VerifyCheck } from './verify.ts';

/** Nothing is broken yet when it warns. */
export const backup: VerifyCheck = {
  id: 'backup',
  title: 'The last scheduled backup came to a good end',
  covers: isEtcdMember,
  applies: ({ cluster }) => cluster.backup !== undefined,
  probe: (host) => (isEtcdMember(host) ? BACKUP_PROBE.script : undefined),
  run(context) {
    const { now } = context;
    const { last, failed, stopped, behind } = scheduledBackups(context.cluster.hosts, { printed: context.seen, now });
    // They take turns: one that was left out may have made the last one, also after another has failed.
    const unasked = (knownMembers(context)?.members ?? []).flatMap(({ name }) => (context.leftOut.includes(name) ? [name] : []));
    const ofHosts = [
      ...(stopped.length > 0 ? [warning(stopped, 'the timer of its backups does not run', { hint: 'slipway apply starts it' })] : []),
      ...(behind.length > 0 ? [warning(behind, STATE_BEHIND, { hint: 'slipway apply' })] : []),
    ];
    if (unasked.length > 0)
      return verdict(ofHosts, { message: `not known without ${list(unasked)}: slipway verify asks all members of etcd` });
    const before = last === undefined ? 'there is none' : `the last one is ${age(now - last.time)} old`;
    return verdict(
      [
        ...(failed
          ? [
              warning(failed.host, `the backup of ${age(now - failed.time)} ago failed, ${before}: ${failed.why}`, {
                hint: 'journalctl -u slipway-backup tells more; systemctl start slipway-backup makes one now',
              }),
            ]
          : []),
        ...ofHosts,
      ],
      {
        message: last === undefined ? 'none was due yet' : `${age(now - last.time)} ago, ${size(last.bytes)}: ${placeOf(last)}`,
        data: { last },
      },
    );
  },
};
