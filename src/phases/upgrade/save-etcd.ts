import { sh } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { etcd, SNAPSHOT_SCRIPT } from '../../components/etcd.ts';
import { serverComponents } from '../../components/index.ts';
import { isEtcdMember } from '../../components/topology.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Desired } from '../../engine/step.ts';
import { oldest } from '../context/versions.ts';
import { snapshotName, SNAPSHOTS, versionBefore, versionsRunning } from '../../view/upgrades.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { artefactNames } from '../deliver-artifacts.ts';
import { neededForTurn } from '../rollout/node-gate.ts';
import { isLoaded } from '../rollout/turn.ts';
import { deliveryStep, savedStep, unitStep } from '../steps/step-ids.ts';

/** Older ones make room. */
const KEPT = 2;

/** The last thing that an upgrade does before it changes what serves: everybody has all bytes, and there is something to go back to. */
export const saveEtcd: Phase<Context> = {
  id: 'save-etcd',
  title: 'Save what etcd has',
  summary: 'Waits until every host has all that it needs, and saves a snapshot of etcd on one member, proven as that of a backup is.',
  plan(context): Desired[] {
    const planned = plannedHosts(context);
    const host = planned.find((each) => isEtcdMember(each) && isLoaded(context, each, `${etcd.name}.service`));
    if (host === undefined) return [];
    const to = context.versions.kubernetes;
    const from = versionLeft(context) ?? to;
    const file = `${SNAPSHOTS}/${snapshotName({ from, to })}`;
    // An upgrade that goes on would save what has happened since it began.
    const keeps = versionsRunning(context).includes(to) ? sh`[ ! -s ${file} ] || exit 0\n` : '';
    const save =
      context.render(SNAPSHOT_SCRIPT.template, SNAPSHOT_SCRIPT.data) +
      scriptOf('phases/keep-snapshot', { DIRECTORY: SNAPSHOTS, FILE: file, KEPT });
    return [
      {
        id: savedStep(host),
        host: host.name,
        summary: `save a snapshot of etcd in ${file}, and try it`,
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

/** The version that an upgrade comes from, also where all API servers had their turn before it was stopped. */
export function versionLeft(context: Context): string | undefined {
  const to = context.versions.kubernetes;
  const now = oldest(context, 'kube-apiserver');
  return now === undefined || now === to ? versionBefore(context, to) : now;
}
