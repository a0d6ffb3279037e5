import { scriptOf } from '../../base/scripts.ts';
import { age, count } from '../../base/words.ts';
import {
  LOCAL_SNAPSHOTS,
  SNAPSHOT_SCHEDULE,
  SNAPSHOT_SERVICE,
  SNAPSHOT_TIMER,
  snapshots as component,
  SNAPSHOTS_PROBE,
} from '../../components/snapshots.ts';
import { isEtcdMember } from '../../components/topology.ts';
import { newestFirst, parseSnapshots } from '../../view/snapshots.ts';
import { cannotRun, warnOnlyAfterRun, timerProbe, type Scheduled } from './timers.ts';
import { failing, verdict, warning, type CheckContext, type VerifyCheck, type VerifyFinding } from './verify.ts';

const SCHEDULED: Scheduled = { component, timer: SNAPSHOT_TIMER, makes: 'local etcd snapshots' };
const HOUR = 3_600_000;
/** For the timer's random delay, and for the snapshot itself. */
const GRACE = HOUR;
const TAKE_ONE = `on the host, journalctl -u ${SNAPSHOT_SERVICE} shows earlier runs, and systemctl start ${SNAPSHOT_SERVICE} takes a snapshot now`;

export const snapshots: VerifyCheck = {
  id: 'snapshots',
  title: 'Every etcd member keeps local snapshots',
  covers: isEtcdMember,
  probe: (host, context) =>
    isEtcdMember(host)
      ? // The directory is listed last: a run that has succeeded has left its snapshot by then.
        `${timerProbe(context, host, SCHEDULED)}
${scriptOf('checks/snapshots', { TIMER: SNAPSHOT_TIMER, SERVICE: SNAPSHOT_SERVICE })}
${SNAPSHOTS_PROBE.script}`
      : undefined,
  run(context) {
    const { now } = context;
    const seen = context.cluster.hosts.flatMap((host) => {
      const text = context.seen(host);
      return text === undefined ? [] : [{ host: host.name, text }];
    });
    const all = newestFirst(
      seen.flatMap(({ host, text }) => parseSnapshots(host, text)),
      now,
    );
    const findings = seen.flatMap(({ host, text }) => findingsOn(context, host, text));
    return verdict(warnOnlyAfterRun(context, findings), {
      message: all[0] ? `${count(all.length, 'snapshot')}, the newest is ${age(now - all[0].time)} old` : 'none was due yet',
    });
  },
};

function findingsOn({ now, states }: CheckContext, host: string, text: string): VerifyFinding[] {
  const lines = text.split('\n');
  const wasSetUp = Object.keys(states[host]?.recorded ?? {}).some((id) => id.startsWith(`${host}/${component.name}/`));
  if (!wasSetUp && !lines.some((line) => line.startsWith('timer ')))
    return [warning(host, 'local etcd snapshots are not set up yet', { hint: 'slipway apply' })];
  const blocked = cannotRun(host, lines, SCHEDULED);
  if (blocked.length > 0) return blocked;

  const event = (word: string): { time: number; rest: string } | undefined => {
    const [, seconds, rest = ''] = lines.flatMap((line) => new RegExp(`^${word} (\\d{1,11}) ?(.{0,600})$`).exec(line) ?? []);
    return seconds === undefined ? undefined : { time: Number(seconds) * 1000, rest };
  };
  const problem = (what: string): VerifyFinding[] => [failing(host, what, { hint: TAKE_ONE })];
  const [failed, succeeded, scheduled] = [event('failed'), event('succeeded'), event('scheduled')];
  const newest = newestFirst(parseSnapshots(host, text), now)[0]?.time ?? 0;
  if (failed && failed.time > newest)
    return problem(`the local etcd snapshot of ${age(now - failed.time)} ago failed${failed.rest && `: ${failed.rest}`}`);
  if (succeeded && succeeded.time > newest) return problem(`the last local etcd snapshot is missing from ${LOCAL_SNAPSHOTS}`);
  const due = Math.max(newest + SNAPSHOT_SCHEDULE.everyHours * HOUR, (scheduled?.time ?? 0) + SNAPSHOT_SCHEDULE.hoursAfterBoot * HOUR);
  if (now <= due + GRACE) return [];
  return problem(`a local etcd snapshot is overdue: ${newest === 0 ? 'there is none' : `the newest is ${age(now - newest)} old`}`);
}
