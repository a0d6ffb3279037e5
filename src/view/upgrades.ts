import semver from 'semver';
import { controlPlanes, etcdMembers } from '../components/topology.ts';
import { VAR } from '../engine/state.ts';
import type { Observed } from './observed.ts';
import { versionsOf } from './running.ts';
import { isVersion } from './version.ts';

/** Where a member of etcd keeps snapshots of before upgrades. */
export const SNAPSHOTS = `${VAR}/before-upgrade`;

/** The name of a snapshot says from which version of Kubernetes to which one the cluster went then. */
export const snapshotName = ({ from, to }: Way): string => `${from}-to-${to}.db`;

export const UPGRADES_PROBE = { name: 'upgrades', script: `ls ${SNAPSHOTS}` };

/** A change of version that was begun. */
export interface Way {
  from: string;
  to: string;
}

/** Where its snapshot is. */
interface Snapshot extends Way {
  host: string;
  path: string;
}

/** Only members of etcd have any. */
export const snapshots = ({ cluster, states }: Observed): Snapshot[] =>
  etcdMembers(cluster).flatMap(({ name: host }) =>
    (states[host]?.probes[UPGRADES_PROBE.name] ?? '').split('\n').flatMap((line) => {
      const [, from, to] = /^(\d+\.\d+\.\d+)-to-(\d+\.\d+\.\d+)\.db$/.exec(line) ?? [];
      return isVersion(from) && isVersion(to) ? [{ from, to, host, path: `${SNAPSHOTS}/${line}` }] : [];
    }),
  );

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
  const planes = controlPlanes(observed.cluster).map(({ name }) => name);
  const newest = told.findLast(({ host }) => planes.includes(host))?.version;
  return [...new Set(told.map(({ version }) => version))].filter((version) => newest === undefined || semver.lte(version, newest));
}

/**
 * What the cluster had before its last upgrade, which may have been stopped; what it has, when it was taken back already. `noted`: the version of the cluster
 * file, which an upgrade changes at its end. Undefined: nobody knows.
 */
export function versionBefore(observed: Observed, noted: string): string | undefined {
  const newest = versionsRunning(observed).at(-1);
  if (newest === undefined) return undefined;
  // Its last upgrade was from here, and was put back or taken back.
  if (snapshotOf(observed, newest) !== undefined) return newest;
  const last = snapshots(observed).filter(({ from, to }) => to === newest && from !== to);
  if (last.some(({ from }) => semver.gt(from, newest))) return newest;
  return last[0]?.from ?? (semver.lt(noted, newest) ? noted : undefined);
}
