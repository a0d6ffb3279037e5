import semver from 'semver';
import { componentVersions, kubernetesVersions, minorOf, newestPatches } from '../../artifacts/catalog.ts';
import { SlipwayError } from '../../base/errors.ts';
import { several } from '../../base/words.ts';
import { controlPlanes } from '../../components/topology.ts';
import type { Step } from '../../engine/step.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { nodeOf } from '../../phases/context/known-nodes.ts';
import { serverVersion } from '../../phases/context/versions.ts';
import { observerOf } from '../../phases/observer.ts';
import { afterwards } from '../../phases/remove/removal.ts';
import { isDrained } from '../../phases/rollout/away.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { versionsOf } from '../../view/running.ts';
import { SNAPSHOTS, versionBefore, versionsRunning } from '../../view/upgrades.ts';
import type { CheckTools } from '../tools.ts';

/** How many minor versions a kubelet or kube-proxy may lag an API server: https://kubernetes.io/releases/version-skew-policy/ */
const NODE_SKEW = 3;

/** The upgrade path: the newest patch release of each intermediate minor version, then `to`. No minor version may be skipped. */
export function ladder(from: string, to: string, known: readonly string[] = kubernetesVersions): string[] {
  const isBetween = (version: string): boolean => semver.minor(version) > semver.minor(from) && semver.minor(version) < semver.minor(to);
  return [...newestPatches(known).filter(isBetween), to];
}

/** The next upgrade target: the newest patch of the current minor version, or else of the next one. Undefined if none is known. */
export function nextVersion(from: string, known: readonly string[] = kubernetesVersions): string | undefined {
  return newestPatches(known).find((version) => semver.gt(version, from) && semver.minor(version) <= semver.minor(from) + 1);
}

/** The upgrade and rollback targets of a running cluster. */
export interface Ways {
  /** The versions of the API servers and kubelets: more than one after an interrupted upgrade. */
  running: readonly string[];
  /** The target of `slipway upgrade`; undefined if the cluster runs the newest version that this Slipway knows. */
  next: string | undefined;
  /** The target of `slipway upgrade --rollback`. */
  back: string | undefined;
}

/** An interrupted upgrade is resumed before another one starts. */
export function upgradeTargets(context: Context): Ways {
  const running = versionsRunning(context);
  const newest = running.at(-1);
  const next = newest === undefined ? undefined : running.length > 1 || isUnfinished(context, newest) ? newest : nextVersion(newest);
  return { running, next, back: versionBefore(context, context.versions.kubernetes) };
}

/** After all hosts have the new version, an upgrade still has to uncordon the last nodes and update the cluster file. */
const isUnfinished = (context: Context, running: string): boolean =>
  semver.lt(context.versions.kubernetes, running) || context.cluster.hosts.some((host) => nodeOf(context, host)?.cordonedByUs);

const refusal = (code: string, message: string, hint: string): SlipwayError =>
  new SlipwayError(message, { code, category: 'refused', hint });

/**
 * Refuses a version that the cluster cannot reach in one step. It goes by the running versions, even after an interrupted upgrade.
 *
 * @throws SlipwayError NOTHING_TO_UPGRADE, VERSION_OLDER, MINOR_SKIPPED, SERVER_LEFT_OUT, NODE_TOO_OLD, ETCD_TOO_OLD (refused).
 */
export function refuseUnsafeVersions(context: Context): void {
  const wanted = context.versions.kubernetes;
  const refuse = (...reason: Parameters<typeof refusal>): never => {
    throw refusal(...reason);
  };
  const servers = versionsOf(context, 'kube-apiserver');
  const [oldest] = servers.toSorted((a, b) => semver.compare(a.version, b.version));
  if (oldest === undefined)
    return refuse(
      'NOTHING_TO_UPGRADE',
      'no API server runs on the control planes',
      'slipway apply installs a cluster; slipway status shows what is wrong with one',
    );
  const newer = servers.filter(({ version }) => semver.gt(version, wanted));
  if (newer.length > 0)
    return refuse(
      'VERSION_OLDER',
      `${several(newer.map(({ host }) => host))} ${newer.length === 1 ? 'runs' : 'run'} ${newer[0]!.version}, which is newer than ${wanted}`,
      `slipway upgrade --rollback rolls back the last upgrade; to continue, slipway upgrade --to ${newer[0]!.version}, or a later one`,
    );
  if (semver.minor(wanted) > semver.minor(oldest.version) + 1)
    return refuse(
      'MINOR_SKIPPED',
      `the cluster runs ${oldest.version}, and cannot go to ${wanted} in one step`,
      `one minor after the other: ${ladder(oldest.version, wanted)
        .map((version) => `slipway upgrade --to ${version}`)
        .join(', then ')}`,
    );
  const behind = controlPlanes(context.cluster)
    .filter((host) => !plannedHosts(context).includes(host) && semver.minor(serverVersion(context, host) ?? wanted) < semver.minor(wanted))
    .map(({ name }) => name);
  if (behind.length > 0)
    return refuse(
      'SERVER_LEFT_OUT',
      `${several(behind)} would keep an API server that is older than kubelets of ${wanted}`,
      'a kubelet may never be newer than any API server: run it when all control planes can be reached, or remove dead hosts (slipway remove --dead)',
    );
  const undrained = observerOf(context) ? [] : plannedHosts(context).filter((host) => isDrained(context, host));
  if (undrained.length > 0)
    return refuse(
      'SERVER_LEFT_OUT',
      `${several(undrained.map(({ name }) => name))} cannot be drained: that is done through a control plane, and none in this run responds`,
      'run it when a control plane can be reached: slipway status shows what is wrong with them',
    );
  const old = [...(registeredNodes(context)?.values() ?? [])].filter(
    ({ version }) => version !== undefined && semver.minor(wanted) - semver.minor(version) > NODE_SKEW,
  );
  // If the API servers already run that minor version, this is the run that updates the old nodes.
  if (old.length > 0 && semver.minor(wanted) > semver.minor(oldest.version))
    refuse(
      'NODE_TOO_OLD',
      `${several(old.map(({ name }) => name))} ${old.length === 1 ? 'has' : 'have'} a kubelet of ${old[0]!.version!.slice(1)}, with which an API server of ${wanted} does not work`,
      `a kubelet may be at most three minor versions older: bring these nodes up to date first (slipway upgrade --to ${oldest.version}), or remove them (slipway remove)`,
    );
  refuseOldEtcd(context);
}

/**
 * For each etcd minor version, the oldest version that its members can run alongside.
 *
 * @see https://etcd.io/docs/v3.7/upgrades/upgrade_3_7/
 */
const ETCD_BEFORE: Readonly<Record<string, string>> = { '3.7': '3.6.11' };

function refuseOldEtcd(context: Context): void {
  const minor = minorOf(context.versions.etcd);
  const least = ETCD_BEFORE[minor];
  const members = versionsOf(context, 'etcd');
  // Once one member runs the new minor version, finishing the upgrade is the shorter path.
  if (least === undefined || members.some(({ version }) => semver.satisfies(version, `>=${minor}`))) return;
  const old = members.filter(({ version }) => semver.lt(version, least));
  if (old.length > 0)
    throw refusal(
      'ETCD_TOO_OLD',
      `${several(old.map(({ host }) => host))} ${old.length === 1 ? 'runs' : 'run'} etcd ${old[0]!.version}, and upgrading to etcd ${minor} requires at least ${least}`,
      'slipway artifacts lock and slipway apply install a newer patch release (keep the running Kubernetes version in the cluster file); then upgrade',
    );
}

/**
 * Refuses an unsafe rollback, and warns of what is not rolled back. Only the previous minor version can read an API server's data.
 *
 * @see https://kubernetes.io/docs/reference/using-api/deprecation-policy/ (rule 4b)
 * @throws SlipwayError NOTHING_TO_UPGRADE, NOTHING_TO_ROLL_BACK, MINOR_SKIPPED, NODE_TOO_NEW (refused).
 */
export function refuseUnsafeRollback(context: Context, { emit }: Pick<CheckTools, 'emit'>): void {
  const wanted = context.versions.kubernetes;
  const newest = versionsOf(context, 'kube-apiserver')
    .map(({ version }) => version)
    .toSorted(semver.compare)
    .at(-1);
  if (newest === undefined)
    throw refusal('NOTHING_TO_UPGRADE', 'no API server runs on the control planes', 'slipway status shows what is wrong with the cluster');
  if (semver.gt(wanted, newest))
    throw refusal(
      'NOTHING_TO_ROLL_BACK',
      `the cluster runs ${newest}, so going to ${wanted} is not a rollback`,
      'slipway status shows the version that each host reports',
    );
  if (semver.minor(newest) > semver.minor(wanted) + 1)
    throw refusal(
      'MINOR_SKIPPED',
      `the cluster runs ${newest}, and cannot be rolled back to ${wanted}`,
      'an API server can read data written by at most the next minor version: restore a snapshot from that time into a new cluster',
    );
  const planned = plannedHosts(context).map(({ name }) => name);
  const left = [...(registeredNodes(context)?.values() ?? [])].filter(
    ({ name, version }) => version !== undefined && semver.gt(version, wanted) && !planned.includes(name),
  );
  if (left.length > 0)
    throw refusal(
      'NODE_TOO_NEW',
      `${several(left.map(({ name }) => name))} would keep a kubelet of ${left[0]!.version!.slice(1)}, which is newer than an API server of ${wanted}`,
      'a kubelet may never be newer: run it for all hosts when they can be reached, or remove these nodes first (slipway remove)',
    );
  const [etcd] = versionsOf(context, 'etcd');
  if (etcd && semver.gt(etcd.version, context.versions.etcd))
    emit({
      code: 'warning',
      message: `etcd stays at ${etcd.version}, and keeps everything that was written since the upgrade`,
      hint: `an older etcd cannot start with this data; the data from before the upgrade is in the snapshot in ${SNAPSHOTS}`,
    });
}

/**
 * Refuses to keep a version for which this Slipway cannot write a unit.
 *
 * @throws SlipwayError ARTIFACT_VERSION_UNKNOWN (usage).
 */
export function refuseUnknownVersions(context: Context): void {
  for (const daemon of ['kube-apiserver', 'kubelet'] as const)
    for (const { version, host } of versionsOf(context, daemon)) componentVersions(version, { host });
}

/** Like `refuseUnknownVersions`, for a removal, which needs no version unless it restarts a unit on a remaining host. */
export function refuseUnknownRestarts(steps: readonly Step[], context: Context): void {
  if (steps.some(({ action }) => action.kind === 'unit')) refuseUnknownVersions(afterwards(context));
}
