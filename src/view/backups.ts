import { BACKUP_PROBE, STATE_COPIES, TIMER_FILE } from '../components/backup.ts';
import { isEtcdMember } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { RECORD } from '../engine/state.ts';
import type { Observed } from './observed.ts';

/** The backups that hosts make by themselves. Times are in milliseconds since 1970. */
export interface ScheduledBackups {
  /** The newest that is whole. */
  last?: { host: string; time: number; bytes: number; path: string };
  /** Begun after that, and not come to a good end. */
  failed?: { host: string; time: number; why: string };
  /** Hosts whose timer does not run. */
  stopped: string[];
  /** Hosts that have no copy of the state directory for the keys that their backups are for. */
  behind: string[];
}

export const STATE_BEHIND = 'its backups have no state directory, or one for other keys than they are for themselves';

/** Where it is, in words. */
export const placeOf = ({ host, path }: { host: string; path: string }): string => `${path} ${path.startsWith('/') ? 'on' : 'by'} ${host}`;

/** A backup that takes longer will not come to its end. */
const HOURS = 6 * 3_600_000;

/** What `printed` has of each host is what the probe printed there; undefined: it was not read. */
export function scheduledBackups(
  hosts: readonly Host[],
  { printed, now }: { printed(host: Host): string | undefined; now: number },
): ScheduledBackups {
  const known = hosts.filter(isEtcdMember).flatMap((host) => {
    const lines = printed(host)?.split('\n');
    return lines === undefined ? [] : [{ host: host.name, lines }];
  });
  const newest = <T extends { time: number }>(all: readonly T[]): T | undefined => all.toSorted((a, b) => b.time - a.time)[0];
  const made = known.flatMap(({ host, lines }) =>
    lines.flatMap((line) => {
      const [, time, bytes, path] = /^success (\d{1,11}) (\d{1,15}) ((?:s3:\/)?\/.{1,300})$/.exec(line) ?? [];
      return path === undefined ? [] : [{ host, time: Number(time) * 1000, bytes: Number(bytes), path }];
    }),
  );
  // One from a clock that was far ahead would hide all others until then, and all failures.
  const credible = newest(made.filter(({ time }) => time < now + HOURS));
  const last = credible ?? newest(made);
  const succeeded = credible?.time ?? 0;
  const failed = newest(
    known.flatMap(({ host, lines }) => {
      const [, time, why] = lines.flatMap((line) => /^failure (\d{1,11}) ?(.{0,600})$/.exec(line) ?? []);
      if (time === undefined) return [];
      const begun = Number(time) * 1000;
      const goesOn = lines.includes('service activating') && now - begun < HOURS;
      return goesOn || begun <= succeeded ? [] : [{ host, time: begun, why: why || 'it did not say why' }];
    }),
  );
  return {
    ...(last === undefined ? {} : { last }),
    ...(failed === undefined ? {} : { failed }),
    stopped: known.flatMap(({ host, lines }) => (lines.includes('timer active') ? [] : [host])),
    behind: known.flatMap(({ host, lines }) => (lines.includes('state behind') ? [host] : [])),
  };
}

/** As the hosts were read last. */
export const backupsFrom = ({ cluster, states, now }: Observed & { now: number }): ScheduledBackups =>
  scheduledBackups(cluster.hosts, { printed: ({ name }) => states[name]?.probes[BACKUP_PROBE.name], now });

/** Prints `old` where backups take no copy of the state directory along that is from after the last step on their host. */
export const STATE_COPY_PROBE = {
  name: 'state-copy',
  script: `[ ! -e ${TIMER_FILE} ] || for s_c in ${STATE_COPIES}/*.age; do [ -e "$s_c" ] && [ ! ${RECORD} -nt "$s_c" ] || echo old; done`,
};

/** Or one for other keys. */
export const hasOldCopy = (observed: Observed & { now: number }): boolean =>
  backupsFrom(observed).behind.length > 0 ||
  observed.cluster.hosts.filter(isEtcdMember).some(({ name }) => observed.states[name]?.probes[STATE_COPY_PROBE.name]?.includes('old'));
