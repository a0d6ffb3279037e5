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
import { artefactNames } from '../deliver-artifacts.ts';
import { neededForTurn } from '../rollout/node-gate.ts';
import { hasUnit } from '../rollout/turn.ts';
import { deliveryStep, savedStep, unitStep } from '../steps/step-ids.ts';

/** The last thing that is done before what serves gets another version of Kubernetes or etcd: everybody has all bytes, and there is something to go back to. */
export const saveEtcd: Phase<Context> = {
  id: 'save-etcd',
  title: 'Save an etcd snapshot',
  summary: 'Waits until every host has all that it needs, and saves a snapshot of etcd on one member, verified like a backup.',
  plan(context): Desired[] {
    const planned = plannedHosts(context);
    const host = planned.find((each) => isEtcdMember(each) && hasUnit(context, each, `${etcd.name}.service`) && !isLearner(context, each));
    if (host === undefined || (context.upgrading === undefined && !planned.some((each) => getsOtherEtcd(context, each)))) return [];
    const to = context.versions.kubernetes;
    const running = versionsRunning(context);
    const from = running.every((version) => version === to) ? to : context.upgrading?.back ? running.at(-1)! : (versionLeft(context) ?? to);
    const file = `${SNAPSHOTS}/${snapshotName({ from, to })}`;
    // An upgrade that goes on would save what has happened since it began.
    const keeps = from !== to && running.includes(to) ? sh`[ ! -s ${file} ] || exit 0\n` : '';
    const save =
      context.render(SNAPSHOT_SCRIPT.template, SNAPSHOT_SCRIPT.data) +
      scriptOf('phases/keep-snapshot', { DIRECTORY: SNAPSHOTS, FILE: file, OUTDATED: outdatedBy(file, context, host) });
    return [
      {
        id: savedStep(host),
        host: host.name,
        summary: `save a snapshot of etcd in ${file}, and verify it`,
        action: {
          kind: 'script',
          // In a shell of its own, which lowers its priority.
          script: keeps + sh`sh -c ${save}`,
          timeoutSeconds: 3600,
        },
        after: planned.flatMap((each) =>
          [...artefactNames(context, each), ...neededForTurn(context, each)].map((name) => deliveryStep(each, name)),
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

/** The snapshots of a host that make room for a new one: all but that of its last upgrade, which a way back may want. */
function outdatedBy(file: string, context: Context, { name }: Host): string[] {
  const others = snapshots(context).filter(({ host, path }) => host === name && path !== file);
  const last = others.findLast(({ from, to }) => semver.gt(to, from));
  return others.filter((snapshot) => snapshot !== last).map(({ path }) => path);
}

/** The version that an upgrade comes from, also where all API servers had their turn before it was stopped. */
export function versionLeft(context: Context): string | undefined {
  const to = context.versions.kubernetes;
  const now = oldest(context, 'kube-apiserver');
  return now === undefined || now === to ? versionBefore(context, to) : now;
}
