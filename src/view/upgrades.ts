import semver from 'semver';
import { controlPlanes, etcdMembers } from '../components/topology.ts';
import { VAR } from '../engine/state.ts';
import type { Observed } from './observed.ts';
import { runningOn, versionsOf } from './running.ts';
import { isVersion } from './version.ts';

/** The directory in which an etcd member keeps pre-upgrade snapshots. */
export const SNAPSHOTS = `${VAR}/before-upgrade`;

/** A snapshot is named after the source and target Kubernetes versions of the upgrade. */
export const snapshotName = ({ from, to }: Way): string => `${from}-to-${to}.db`;

/** Prints the name of each snapshot and when it was saved, in seconds since 1970. */
export const UPGRADES_PROBE = {
  name: 'upgrades',
  script: `[ ! -d ${SNAPSHOTS} ] || find ${SNAPSHOTS}/ -maxdepth 1 -name '*.db' -printf '%f %Ts\\n'`,
};

/** A version change that was started. */
export interface Way {
  from: string;
  to: string;
}

/** The pre-upgrade snapshot of a version change. */
interface Snapshot extends Way {
  host: string;
  path: string;
  /** Seconds since 1970. */
  saved: number;
}

/** In the order in which they were saved, because their versions do not show which upgrade was the last. Only etcd members have any. */
export const snapshots = ({ cluster, states }: Observed): Snapshot[] =>
  etcdMembers(cluster)
    .flatMap(({ name: host }) =>
      (states[host]?.probes[UPGRADES_PROBE.name] ?? '').split('\n').flatMap((line) => {
        const [, from, to, saved = 0] = /^(\d+\.\d+\.\d+)-to-(\d+\.\d+\.\d+)\.db(?: (\d{1,12}))?$/.exec(line) ?? [];
        return isVersion(from) && isVersion(to)
          ? [{ from, to, host, path: `${SNAPSHOTS}/${snapshotName({ from, to })}`, saved: Number(saved) }]
          : [];
      }),
    )
    .toSorted((a, b) => a.saved - b.saved);

/** The snapshot that was saved before an upgrade from this version. Undefined if none is left. */
export const snapshotOf = (observed: Observed, version: string): Snapshot | undefined =>
  snapshots(observed).findLast(({ from, to }) => from === version && semver.gt(to, from));

/**
 * The versions that API servers and kubelets run, in ascending order. There are several if an upgrade was interrupted or skipped a host. A
 * worker is never ahead of the control planes, so a newer version that one reports is ignored.
 */
export function versionsRunning(observed: Observed): string[] {
  const reports = (['kube-apiserver', 'kubelet'] as const)
    .flatMap((daemon) => versionsOf(observed, daemon))
    .toSorted((a, b) => semver.compare(a.version, b.version));
  const [newest] = onControlPlanes(observed);
  return [...new Set(reports.map(({ version }) => version))].filter((version) => newest === undefined || semver.lte(version, newest));
}

/** The versions of the API servers and kubelets on control planes, in descending order. */
const onControlPlanes = (observed: Observed): string[] =>
  controlPlanes(observed.cluster)
    .map(({ name }) => runningOn(observed, name).versions)
    .flatMap((versions) => [versions['kube-apiserver'] ?? [], versions.kubelet ?? []].flat())
    .toSorted(semver.rcompare);

/**
 * The version before the last upgrade, which may be unfinished; or the current version if that upgrade was already rolled back. `noted` is
 * the version in the cluster file, which an upgrade changes only at its end. Undefined if unknown.
 */
export function versionBefore(observed: Observed, noted: string): string | undefined {
  const newest = versionsRunning(observed).at(-1);
  if (newest === undefined) return undefined;
  const last = snapshots(observed).findLast(({ from, to }) => (from === newest ? semver.gt(to, from) : to === newest));
  // The snapshots may be lost with their host. Workers are not trusted to determine the rollback version.
  if (last === undefined) return [noted, ...onControlPlanes(observed)].find((version) => semver.lt(version, newest));
  // Otherwise the last upgrade started from this version, and was rolled back automatically or on request.
  return semver.lt(last.from, newest) ? last.from : newest;
}
