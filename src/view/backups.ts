import { groupBy } from '../base/group.ts';
import { BACKUP_PROBE, STATE_COPIES, TIMER_FILE } from '../components/backup.ts';
import { isEtcdMember } from '../components/topology.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import { LOCAL_BACKUPS } from '../config/schema.ts';
import { RECORD } from '../engine/state.ts';
import type { Observed } from './observed.ts';

/** One backup in one destination. Times are in milliseconds since 1970. */
interface Written {
  host: string;
  time: number;
  bytes: number;
  path: string;
}

/** The state of the scheduled backups. */
export interface ScheduledBackups {
  /** The newest complete backup. */
  last?: Written;
  /** Failures that no later backup has made up for, newest first. */
  failures: { host: string; time: number; why: string }[];
  /** Hosts that have neither completed nor failed the run that was scheduled for `time`. */
  overdue: { host: string; time: number }[];
  /** Backups that were the newest in their destination and are no longer there. Known only where the destinations were inspected. */
  vanished: Written[];
  /** Hosts that have no copy of the state directory encrypted for the recipients of their backups. */
  behind: string[];
}

export const STATE_BEHIND = 'its copy of the state directory is encrypted for other recipients than its backups';

/** The location of a backup, for messages. */
export const placeOf = ({ host, path }: { host: string; path: string }): string => `${path} ${path.startsWith('/') ? 'on' : 'by'} ${host}`;

/** Whether every member writes backups of its own, and not just one member for all. */
export const writesOnEveryMember = ({ backup }: Pick<Cluster, 'backup'>): boolean => backup?.to.includes(LOCAL_BACKUPS) === true;

/** A backup that runs longer than this is considered stuck. */
const HOURS = 6 * 3_600_000;
/** For clock skew, and for a run that waits for etcd to start. */
const GRACE = 15 * 60_000;

/** What the probe printed on one host. */
interface Report {
  host: string;
  lines: readonly string[];
  written: Written[];
  failure: ScheduledBackups['failures'][number] | undefined;
  due: number | undefined;
  running: boolean;
}

function parseReport(host: string, { text, now }: { text: string; now: number }): Report {
  const lines = text.split('\n');
  const written = lines.flatMap((line) => {
    const [, time, bytes, path] = /^success (\d{1,11}) (\d{1,15}) ((?:s3:\/)?\/.{1,300})$/.exec(line) ?? [];
    return path === undefined ? [] : [{ host, time: Number(time) * 1000, bytes: Number(bytes), path }];
  });
  const [, began, why] = lines.flatMap((line) => /^failure (\d{1,11}) ?(.{0,600})$/.exec(line) ?? []);
  const [, due] = lines.flatMap((line) => /^due (\d{1,11})$/.exec(line) ?? []);
  // A run records a failure when it begins, and removes it when it succeeds.
  const failure = began === undefined ? undefined : { host, time: Number(began) * 1000, why: why || 'it did not say why' };
  const running = lines.includes('service activating') && (failure === undefined || now - failure.time < HOURS);
  return { host, lines, written, failure, due: due === undefined ? undefined : Number(due) * 1000, running };
}

const newestFirst = <T extends { time: number }>(all: readonly T[]): T[] => all.toSorted((a, b) => b.time - a.time);

/** The default directory is a separate destination on each host. */
function destinationOf({ host, path }: Written): string {
  const directory = path.slice(0, path.lastIndexOf('/'));
  return directory === LOCAL_BACKUPS ? `${host}:${directory}` : directory;
}

/** `printed` returns the probe's output on a host, or undefined if the host was not read. */
export function scheduledBackups(
  cluster: Pick<Cluster, 'hosts' | 'backup'>,
  { printed, now }: { printed(host: Host): string | undefined; now: number },
): ScheduledBackups {
  const reports = cluster.hosts.filter(isEtcdMember).flatMap((host) => {
    const text = printed(host);
    return text === undefined ? [] : [parseReport(host.name, { text, now })];
  });
  const written = newestFirst(reports.flatMap((report) => report.written));
  // A backup dated far in the future by a wrong clock would hide all other backups and all failures until then.
  const credible = written.filter(({ time }) => time < now + HOURS);
  const last = credible[0] ?? written[0];

  const madeUpFor = (failure: { host: string; time: number }): boolean =>
    !writesOnEveryMember(cluster) && credible.some(({ host, time }) => host !== failure.host && time >= failure.time);
  const idle = reports.filter(({ running }) => !running);
  const failures = newestFirst(idle.flatMap(({ failure }) => (failure === undefined || madeUpFor(failure) ? [] : [failure])));
  const overdue = idle.flatMap(({ host, due, failure }) =>
    due !== undefined && now > due + GRACE && (failure === undefined || failure.time < due) ? [{ host, time: due }] : [],
  );
  // A run that is under way, or that failed for one destination, may have pruned what the last successful run wrote.
  const mayBePruned = ({ time }: Written): boolean => idle.length < reports.length || failures.some((failure) => failure.time >= time);
  const vanished = [...groupBy(credible, destinationOf).values()]
    .map(([newest]) => newest!)
    .filter((one) => !mayBePruned(one) && reports.some(({ host, lines }) => host === one.host && lines.includes(`gone ${one.path}`)));
  const behind = reports.flatMap(({ host, lines }) => (lines.includes('state behind') ? [host] : []));
  return { ...(last === undefined ? {} : { last }), failures, overdue, vanished, behind };
}

/** The scheduled backups as of the last time the hosts were read. */
export const backupsFrom = ({ cluster, states, now }: Observed & { now: number }): ScheduledBackups =>
  scheduledBackups(cluster, { printed: ({ name }) => states[name]?.probes[BACKUP_PROBE.name], now });

/** Prints `old` if the state directory copy that backups include is missing, or older than the last step on the host. */
export const STATE_COPY_PROBE = {
  name: 'state-copy',
  script: `[ ! -e ${TIMER_FILE} ] || for s_c in ${STATE_COPIES}/*.age; do [ -e "$s_c" ] && [ ! ${RECORD} -nt "$s_c" ] || echo old; done`,
};

/** Whether a member's copy of the state directory is outdated, or encrypted for other recipients. */
export const hasOldCopy = (observed: Observed & { now: number }): boolean =>
  backupsFrom(observed).behind.length > 0 ||
  observed.cluster.hosts.filter(isEtcdMember).some(({ name }) => observed.states[name]?.probes[STATE_COPY_PROBE.name]?.includes('old'));
