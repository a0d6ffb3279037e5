import semver from 'semver';
import { LOCAL_SNAPSHOTS, SNAPSHOTS_PROBE } from '../components/snapshots.ts';
import { etcdMembers } from '../components/topology.ts';
import type { Observed } from './observed.ts';
import { isVersion } from './version.ts';

/** A snapshot that an etcd member keeps on its own disk. */
export interface LocalSnapshot {
  /** `HOST-TIME-vVERSION`: the name of its file without the extension. */
  name: string;
  host: string;
  path: string;
  /** Milliseconds since 1970. */
  time: number;
  bytes: number;
  /** The Kubernetes version that the cluster had. */
  kubernetes: string;
}

const LINE = /^snapshot (([\w.-]{1,253})-(\d{8}T\d{6}Z)-v(\d+\.\d+\.\d+))\.db (\d{1,15})$/;

/** Hosts and this machine may disagree about the time by this much. */
const CLOCK_SKEW = 3_600_000;

/** Parses what the probe printed on a host. Files with other names are ignored. */
export const parseSnapshots = (host: string, text: string): LocalSnapshot[] =>
  text.split('\n').flatMap((line) => {
    const [, name, owner, stamp = '', kubernetes, bytes] = LINE.exec(line) ?? [];
    const time = Date.parse(stamp.replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'));
    if (name === undefined || owner !== host || Number.isNaN(time) || !isVersion(kubernetes)) return [];
    return [{ name, host, path: `${LOCAL_SNAPSHOTS}/${name}.db`, time, bytes: Number(bytes), kubernetes }];
  });

/** Snapshots that a wrong clock has dated in the future come last: they would otherwise hide all later ones. */
export function newestFirst(snapshots: readonly LocalSnapshot[], now: number): LocalSnapshot[] {
  const rank = ({ time }: LocalSnapshot): number => (time > now + CLOCK_SKEW ? 0 : time);
  return snapshots.toSorted((a, b) => rank(b) - rank(a));
}

/** The snapshots of all members that were read, newest first. */
export const localSnapshots = ({ cluster, states, now }: Observed & { now: number }): LocalSnapshot[] =>
  newestFirst(
    etcdMembers(cluster).flatMap(({ name }) => parseSnapshots(name, states[name]?.probes[SNAPSHOTS_PROBE.name] ?? '')),
    now,
  );

/** API servers read what the previous minor version stored, as they do after every upgrade. */
export const isReadableBy = (snapshot: LocalSnapshot, kubernetes: string): boolean =>
  [0, 1].includes(semver.minor(kubernetes) - semver.minor(snapshot.kubernetes));
