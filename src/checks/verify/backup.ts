import { age, size } from '../../base/words.ts';
import { BACKUP_PROBE, BACKUP_SERVICE, BACKUP_TIMER, backup as component, inspectDestinations } from '../../components/backup.ts';
import { isEtcdMember } from '../../components/topology.ts';
import type { Cluster } from '../../config/cluster.ts';
import { LOCAL_BACKUPS } from '../../config/schema.ts';
import { placeOf, scheduledBackups, STATE_BEHIND, writesOnEveryMember, type ScheduledBackups } from '../../view/backups.ts';
import { knownMembers } from '../../view/members.ts';
import { cannotRun, warnOnlyAfterRun, timerProbe, type Scheduled } from './timers.ts';
import { failing, list, verdict, warning, type CheckResult, type VerifyCheck, type VerifyFinding } from './verify.ts';

const SCHEDULED: Scheduled = { component, timer: BACKUP_TIMER, makes: 'scheduled backups' };
const MAKE_ONE = `on the host, journalctl -u ${BACKUP_SERVICE} shows earlier runs, and systemctl start ${BACKUP_SERVICE} makes a backup now`;

/** The states in which a directory cannot store a backup, as the probe prints them. */
const UNUSABLE = new Map([
  ['absent', 'does not exist'],
  ['read-only', 'is read-only'],
  ['unresponsive', 'does not respond'],
]);

/** File systems whose data is on another machine, as `stat -f` names them. FUSE covers sshfs, GlusterFS and mounted buckets. */
const REMOTE = /^(nfs|cifs|smb|ceph|fuse|afs|gpfs|lustre|v9fs)/;

export const backup: VerifyCheck = {
  id: 'backup',
  title: 'Scheduled backups are up to date',
  covers: isEtcdMember,
  applies: ({ cluster }) => cluster.backup !== undefined,
  probe: (host, context) =>
    isEtcdMember(host) && context.cluster.backup
      ? `${timerProbe(context, host, SCHEDULED)}\n(\n${BACKUP_PROBE.script}\n)\n${inspectDestinations(context.cluster.backup)}`
      : undefined,
  run(context) {
    const { cluster, now } = context;
    const backups = scheduledBackups(cluster, { printed: context.seen, now });
    const seen = cluster.hosts.flatMap((host) => {
      const lines = context.seen(host)?.split('\n');
      return lines === undefined ? [] : [{ host: host.name, lines }];
    });
    const ofSetup = seen.flatMap(({ host, lines }) => setupFindings(host, lines));
    // If one member writes for all, a skipped member may have made the last backup, even after another one failed.
    const unasked = (knownMembers(context)?.members ?? []).flatMap(({ name }) => (context.leftOut.includes(name) ? [name] : []));
    if (unasked.length > 0 && !writesOnEveryMember(cluster))
      return verdict(warnOnlyAfterRun(context, ofSetup), {
        message: `not known without ${list(unasked)}: slipway verify checks all etcd members`,
      });
    const { last } = backups;
    return verdict(warnOnlyAfterRun(context, [...runFindings(backups, now), ...ofSetup]), {
      message: last === undefined ? 'none was due yet' : `${age(now - last.time)} ago, ${size(last.bytes)}: ${placeOf(last)}`,
      data: { last, remoteDirectory: seen.some(({ lines }) => directoriesIn(lines).some(({ state }) => REMOTE.test(state))) },
    });
  },
};

/** Backups that should exist and do not. */
const runFindings = ({ failures, overdue, vanished }: ScheduledBackups, now: number): VerifyFinding[] =>
  [
    ...failures.map(({ host, time, why }) => ({ host, what: `the backup of ${age(now - time)} ago failed: ${why}` })),
    ...overdue.map(({ host, time }) => ({ host, what: `the backup that was due ${age(now - time)} ago was not made` })),
    ...vanished.map(({ host, path }) => ({ host, what: `the last backup is missing or incomplete: ${path}` })),
  ].map(({ host, what }) => failing(host, what, { hint: MAKE_ONE }));

const directoriesIn = (lines: readonly string[]): { path: string; state: string }[] =>
  lines.flatMap((line) => {
    const [, path, state] = /^directory (\S{1,300}) (.{1,100})$/.exec(line) ?? [];
    return path === undefined ? [] : [{ path, state: state! }];
  });

/** What would make the next backup on a host fail. Any member may be the one that writes it. */
function setupFindings(host: string, lines: readonly string[]): VerifyFinding[] {
  const unusable = directoriesIn(lines)
    .filter(({ path, state }) => UNUSABLE.has(state) && !(path === LOCAL_BACKUPS && state === 'absent'))
    .map(({ path, state }) =>
      failing(host, `the backup destination ${path} ${UNUSABLE.get(state)!}`, {
        hint: 'create or mount it on every etcd member, or correct spec.backup.to and run slipway apply',
      }),
    );
  const state = lines.includes('state missing')
    ? [failing(host, 'scheduled backups cannot run without a copy of the state directory', { hint: 'slipway state push' })]
    : lines.includes('state behind')
      ? [warning(host, STATE_BEHIND, { hint: 'slipway apply' })]
      : [];
  return [...cannotRun(host, lines, SCHEDULED), ...unusable, ...state];
}

/** Whether any scheduled backup survives the loss of all hosts; undefined: the directories could not be inspected. */
export function hasOffHostDestination(cluster: Cluster, answers: readonly (CheckResult & { id: string })[]): boolean | undefined {
  if (cluster.backup === undefined) return false;
  if (cluster.backup.to.some((destination) => typeof destination !== 'string')) return true;
  return (answers.find(({ id }) => id === backup.id)?.data as { remoteDirectory: boolean } | undefined)?.remoteDirectory;
}
