import semver from 'semver';
import { sh } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { versionsOn } from '../../components/declare.ts';
import { etcd, SNAPSHOT_SCRIPT } from '../../components/etcd.ts';
import { serverComponents } from '../../components/index.ts';
import { isEtcdMember } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Desired } from '../../engine/step.ts';
import { oldest } from '../context/versions.ts';
import { isLearner } from '../../view/members.ts';
import { runningOn } from '../../view/running.ts';
import { snapshotName, snapshots, SNAPSHOTS, versionBefore, versionsRunning } from '../../view/upgrades.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { upgradeOf } from '../context/intent.ts';
import { artifactNames } from '../deliver-artifacts.ts';
import { rolloutArtifacts } from '../rollout/node-gate.ts';
import { hasUnit } from '../rollout/turn.ts';
import { deliveryStep, etcdSnapshotStep, unitStep } from '../steps/step-ids.ts';

/**
 * The last step before running components get another Kubernetes or etcd version. Afterwards every host has its artifacts, and there is a
 * snapshot to roll back to.
 */
export const saveEtcd: Phase<Context> = {
  id: 'save-etcd',
  title: 'Save an etcd snapshot',
  summary: 'Waits until every host has all that it needs, and saves a snapshot of etcd on one member, verified like a backup.',
  plan(context): Desired[] {
    const planned = plannedHosts(context);
    const host = planned.find((each) => isEtcdMember(each) && hasUnit(context, each, `${etcd.name}.service`) && !isLearner(context, each));
    if (host === undefined || (upgradeOf(context) === undefined && !planned.some((each) => getsOtherEtcd(context, each)))) return [];
    const to = context.versions.kubernetes;
    const running = versionsRunning(context);
    const from = running.every((version) => version === to)
      ? to
      : upgradeOf(context)?.back
        ? running.at(-1)!
        : (upgradeSourceVersion(context) ?? to);
    const file = `${SNAPSHOTS}/${snapshotName({ from, to })}`;
    // A resumed upgrade keeps the existing snapshot, which has the state from before it began.
    const keeps = from !== to && running.includes(to) ? sh`[ ! -s ${file} ] || exit 0\n` : '';
    const save =
      context.render(SNAPSHOT_SCRIPT.template, SNAPSHOT_SCRIPT.data) +
      scriptOf('phases/keep-snapshot', { DIRECTORY: SNAPSHOTS, FILE: file, OUTDATED: outdatedBy(file, context, host) });
    return [
      {
        id: etcdSnapshotStep(host),
        host: host.name,
        summary: `save a snapshot of etcd in ${file}, and verify it`,
        action: {
          kind: 'script',
          // In a separate shell, because the script lowers its own priority.
          script: keeps + sh`sh -c ${save}`,
          timeoutSeconds: 3600,
        },
        after: planned.flatMap((each) =>
          [...artifactNames(context, each), ...rolloutArtifacts(context, each)].map((name) => deliveryStep(each, name)),
        ),
        onlyIfAny: planned.flatMap((each) => serverComponents.map((component) => unitStep(each, component))),
        lane: 'api',
      },
    ];
  },
};

function getsOtherEtcd(context: Context, host: Host): boolean {
  const runs = runningOn(context, host.name).versions.etcd;
  return isEtcdMember(host) && runs !== undefined && runs !== versionsOn(context, host).etcd;
}

/** The host's snapshots that the new one replaces: all except that of its last upgrade, which a rollback may need. */
function outdatedBy(file: string, context: Context, { name }: Host): string[] {
  const others = snapshots(context).filter(({ host, path }) => host === name && path !== file);
  const last = others.findLast(({ from, to }) => semver.gt(to, from));
  return others.filter((snapshot) => snapshot !== last).map(({ path }) => path);
}

/** The version that an upgrade started from, even if it was interrupted after all API servers were upgraded. */
export function upgradeSourceVersion(context: Context): string | undefined {
  const to = context.versions.kubernetes;
  const now = oldest(context, 'kube-apiserver');
  return now === undefined || now === to ? versionBefore(context, to) : now;
}
