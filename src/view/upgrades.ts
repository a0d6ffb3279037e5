import semver from 'semver';
import { controlPlanes, etcdMembers } from '../components/topology.ts';
import { VAR } from '../engine/state.ts';
import type { Observed } from './observed.ts';
import { runningOn, versionsOf } from './running.ts';
import { isVersion } from './version.ts';

/** Where a member of etcd keeps snapshots of before upgrades. */
export const SNAPSHOTS = `${VAR}/before-upgrade`;

/** The name of a snapshot says from which version of Kubernetes to which one the cluster went then. */
export const snapshotName = ({ from, to }: Way): string => `${from}-to-${to}.db`;

/** Prints the name of each, and when it was saved, in seconds since 1970. */
export const UPGRADES_PROBE = {
  name: 'upgrades',
  script: `[ ! -d ${SNAPSHOTS} ] || find ${SNAPSHOTS}/ -maxdepth 1 -name '*.db' -printf '%f %Ts\\n'`,
};

/** A change of version that was begun. */
export interface Way {
  from: string;
  to: string;
}

/** Where its snapshot is. */
interface Snapshot extends Way {
  host: string;
  path: string;
  /** Seconds since 1970. */
  saved: number;
}

/** In the order in which they were saved: their versions do not say which upgrade was the last. Only members of etcd have any. */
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

/** What was saved when a cluster of this version was about to get a newer one; undefined: nothing of that is left. */
export const snapshotOf = (observed: Observed, version: string): Snapshot | undefined =>
  snapshots(observed).findLast(({ from, to }) => from === version && semver.gt(to, from));

/**
 * The versions that API servers and kubelets run, in ascending order. Several: an upgrade was stopped, or went on without a host. No worker is ever ahead of the
 * control planes: one that says so does not decide where the cluster goes.
 */
export function versionsRunning(observed: Observed): string[] {
  const told = (['kube-apiserver', 'kubelet'] as const)
    .flatMap((daemon) => versionsOf(observed, daemon))
    .toSorted((a, b) => semver.compare(a.version, b.version));
  const [newest] = onControlPlanes(observed);
  return [...new Set(told.map(({ version }) => version))].filter((version) => newest === undefined || semver.lte(version, newest));
}

/** The versions of their API servers and kubelets, in descending order. */
const onControlPlanes = (observed: Observed): string[] =>
  controlPlanes(observed.cluster)
    .map(({ name }) => runningOn(observed, name).versions)
    .flatMap((versions) => [versions['kube-apiserver'] ?? [], versions.kubelet ?? []].flat())
    .toSorted(semver.rcompare);

/**
 * What the cluster had before its last upgrade, which may have been stopped; what it has, when it was taken back already. `noted`: the version of the cluster
 * file, which an upgrade changes at its end. Undefined: nobody knows.
 */
export function versionBefore(observed: Observed, noted: string): string | undefined {
  const newest = versionsRunning(observed).at(-1);
  if (newest === undefined) return undefined;
  const last = snapshots(observed).findLast(({ from, to }) => (from === newest ? semver.gt(to, from) : to === newest));
  // The snapshots may be lost with their host. A worker does not decide where the cluster goes.
  if (last === undefined) return [noted, ...onControlPlanes(observed)].find((version) => semver.lt(version, newest));
  // Else its last upgrade was from here, and was put back or taken back.
  return semver.lt(last.from, newest) ? last.from : newest;
}
