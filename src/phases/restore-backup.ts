import { SlipwayError } from '../base/errors.ts';
import { sh, type Shell } from '../base/quote.ts';
import { list, size } from '../base/words.ts';
import { API_ENDPOINT_UNIT } from '../components/api-endpoint.ts';
import { backup, STATE_COPIES } from '../components/backup.ts';
import { DATA, etcd, LOCAL_ETCDCTL } from '../components/etcd.ts';
import { componentsOf } from '../components/index.ts';
import { API_SERVER_UNIT } from '../components/kube-apiserver.ts';
import { node } from '../components/node.ts';
import { podNetworkOf, networkUnits } from '../components/provider.ts';
import { controlPlanes, etcdMembers, isEtcdMember, isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Emit } from '../engine/events.ts';
import type { Phase } from '../engine/phase.ts';
import { deleting, OPERATOR, stepId, waiting, type Desired, type StepId } from '../engine/step.ts';
import {
  partialRestoreSize,
  END_RESTORE,
  hasData,
  keptData,
  peerUrl,
  RESTORED_FROM,
  restoredFrom,
  secondsForData,
  SENT,
  unfinishedRestore,
  type Restore,
} from '../view/members.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { isRestore } from './context/intent.ts';
import { DELETE_RENEWED_KUBELET_CERTS } from './foreign/units.ts';
import { removalSummary, removedHostNames } from './restore-hosts.ts';
import { LOG_BYTES, FREE_SPACE, restoredData, revisionAt, START_API } from './restore.ts';
import { hasUnit, isLoaded } from './rollout/turn.ts';
import { installOn } from './steps/install.ts';
import { removeRestoredNodes } from './tasks/remove-node.ts';
import { restartRestoredServices } from './tasks/services.ts';

/** The details of a backup's snapshot that a plan needs. */
export interface SnapshotToRestore {
  sha256: string;
  size: number;
  /** Identifies this restore, unless it resumes an earlier one. */
  run: string;
  /** When the run began, in ms since the epoch. */
  at: number;
  /** Names of the hosts that the state directory records as removed. */
  removed?: readonly string[];
}

export interface SendParameters {
  host: string;
  path: string;
}

interface Work {
  summary: string;
  text: Shell;
  needs: StepId[];
}

/** Restores all members from one snapshot. Nothing is stopped until every member has it, and the API restarts only once etcd responds. */
export const restoreBackup = (snapshot: SnapshotToRestore): Phase<Context> => ({
  id: 'restore-backup',
  title: 'Restore etcd',
  summary: 'Restores every etcd member from one backup; the previous data stays on the hosts.',
  plan(context) {
    const { cluster } = context;
    const members = etcdMembers(cluster);
    // The new etcd cluster token, which keeps out members that were not part of this restore.
    const name = prefixOf(snapshot) + snapshot.run;
    const lacking = lackingMembers(context, snapshot);
    // API servers that an earlier run's apply began to install are left to apply again, because nodes may not know them yet.
    const servers = unfinishedRestoreFrom(context, snapshot)?.fresh
      ? []
      : controlPlanes(cluster).filter((host) => isLoaded(context, host, API_SERVER_UNIT));
    // Includes an API server whose unit is masked or has no file, since it would serve stale cached data. Apply repairs and starts that
    // one.
    const stopping = lacking.length === 0 ? [] : controlPlanes(cluster).filter((host) => hasUnit(context, host, API_SERVER_UNIT));
    const step = (host: Host, slug: string): StepId => stepId(host.name, 'restore', slug);
    const script = (host: Host, slug: string, { summary, text, needs }: Work): Desired => ({
      ...{ id: step(host, slug), host: host.name, summary, needs },
      action: { kind: 'script', script: text, timeoutSeconds: 3600 },
    });
    const removed = removedHostNames(context, snapshot.removed ?? []);
    const prepared = lacking.map((host) => step(host, 'data'));
    const stopped = stopping.map((host) => step(host, 'stop-api'));
    const installations = members.flatMap((host) => installOn(context, host, etcd));
    const initial = members.map((host) => `${host.name}=${peerUrl(host)}`).join(',');
    return [
      ...installations.flatMap(({ inputs }) => inputs),
      ...installations.flatMap(({ host, inputs }): Desired[] => {
        if (!lacking.includes(host)) return [];
        const parameters: SendParameters = { host: host.name, path: SENT };
        const send = stepId(OPERATOR, 'restore', host.name);
        return [
          {
            id: send,
            host: OPERATOR,
            summary: `send ${host.name} the snapshot (${size(snapshot.size)})`,
            action: { kind: 'local', task: 'send-snapshot', parameters },
            needs: inputs.map(({ id }) => id),
          },
          script(host, 'data', {
            summary: 'restore the snapshot next to the current etcd data',
            text: `${restoredData(context, host)}
s_prepare ${sh`${revisionAt(snapshot.at)} ${SENT} --initial-cluster ${initial} --initial-cluster-token ${name}`}
rm -f ${SENT}`,
            needs: [send],
          }),
        ];
      }),
      ...stopping.map((host) =>
        script(host, 'stop-api', {
          summary: 'stop its API server',
          text: `${restoredData(context, host)}\ns_stop_api\n${forgetCopies}`,
          needs: prepared,
        }),
      ),
      ...lacking.map((host) =>
        script(host, 'etcd', {
          summary: 'switch to the restored data and keep the previous data',
          text: `${restoredData(context, host)}
systemctl stop etcd.service 2>/dev/null || :
${forgetCopies}
s_replace
printf '%s\\n' ${sh`${[name, ...(servers.length === 0 ? ['fresh'] : [])]}`} >${RESTORED_FROM}
sync ${RESTORED_FROM}`,
          needs: [...prepared, ...stopped],
        }),
      ),
      ...cluster.hosts.flatMap((host) => keysOn(context, host).map((key) => waiting(key, { needs: stopped }))),
      ...installations.map(({ host, start }) => {
        const fresh = lacking.includes(host);
        return { ...waiting(start!, { needs: fresh ? [step(host, 'etcd')] : [] }), ...(fresh ? { found: 'it has other data' } : {}) };
      }),
      ...installations.map(({ host }): Desired => ({
        id: step(host, 'serves'),
        host: host.name,
        summary: 'wait until etcd answers',
        action: {
          kind: 'wait',
          condition: `${LOCAL_ETCDCTL} --command-timeout=3s get health`,
          timeoutSeconds: 300 + secondsForData(snapshot.size),
          units: ['etcd.service'],
        },
        needs: installations.map(({ start }) => start!.id),
      })),
      script(members[0]!, 'room', {
        summary: 'free space in etcd if it was full when backed up',
        text: FREE_SPACE,
        needs: members.map((member) => step(member, 'serves')),
      }),
      ...servers.map((host) =>
        script(host, 'api', {
          summary: 'start the API server and restart components with cached state',
          text: START_API,
          needs: [step(members[0]!, 'room')],
        }),
      ),
      ...servers.slice(0, removed.length > 0 ? 1 : 0).map((host): Desired => ({
        id: step(host, 'removed'),
        host: host.name,
        summary: removalSummary(removed),
        // As early as possible. A webhook may refuse it until the nodes are back: the second half of the restore then does it.
        action: removeRestoredNodes.action({ nodes: removed, optional: true }),
        needs: [step(host, 'api')],
      })),
      ...servers.slice(0, 1).map((host): Desired => ({
        id: step(host, 'services'),
        host: host.name,
        summary: 'restart cluster services that are backing off from the API',
        // The snapshot may predate a CA rotation. If one is in progress, the API servers disagree, and its last stage republishes the CAs.
        action: restartRestoredServices.action({ republish: true }),
        needs: servers.map((server) => step(server, 'api')),
      })),
      // If all control planes are new, apply starts their API servers and then restarts the nodes.
      ...(servers.length === 0 ? [] : cluster.hosts)
        .filter((host) => isNode(host) && ['kubelet.service', ...networkUnits(context)].every((unit) => isLoaded(context, host, unit)))
        .map((host) =>
          script(host, 'node', {
            summary: `restart ${list(['the kubelet', podNetworkOf(context).daemon ?? [], 'kube-proxy'].flat())}`,
            // This may fail. The following run readmits a node that the restored data lists as removed, and updates an outdated server
            // list.
            text: `${startEndpoint(context, host)}(\n${podNetworkOf(context).registerScript}) || systemctl try-restart --no-block kube-proxy.service`,
            needs: servers.map((server) => step(server, 'api')),
          }),
        ),
    ];
  },
});

/** Rewrites the keys, certificates and CAs of the host's other daemons, because those in the backup may predate a rotation. */
function keysOn(context: Context, host: Host): Desired[] {
  const { files } = stateOf(context, host);
  const keys = installOn(context, host, ...componentsOf(context).filter((component) => ![etcd, node, backup].includes(component)))
    .flatMap(({ inputs }) => inputs)
    .filter(({ action }) => action.kind === 'file' && 'ref' in action.content && files[action.path] !== undefined);
  const forget: Desired = {
    id: stepId(host.name, 'restore', 'identity'),
    host: host.name,
    summary: 'discard the kubelet’s automatically renewed certificate',
    action: { kind: 'script', script: DELETE_RENEWED_KUBELET_CERTS },
    onlyIfAny: keys.map(({ id }) => id),
  };
  return [...keys, forget];
}

/** Starts the API endpoint, which was stopped if it had other CAs. */
const startEndpoint = (context: Context, host: Host): Shell =>
  isLoaded(context, host, API_ENDPOINT_UNIT) ? sh`systemctl start ${API_ENDPOINT_UNIT}\n` : '';

/** Deletes the hosts' copies of the state directory: from now on the one used for the restore is authoritative, even if it is older. */
const forgetCopies = sh`rm -rf ${STATE_COPIES}`;

const prefixOf = ({ sha256 }: Pick<SnapshotToRestore, 'sha256'>): string => `restore-${sha256.slice(0, 16)}-`;

/** The restore from the same snapshot that an earlier run has left unfinished. */
export function unfinishedRestoreFrom(context: Context, snapshot: Pick<SnapshotToRestore, 'sha256'>): Restore | undefined {
  const begun = unfinishedRestore(context);
  return begun?.name.startsWith(prefixOf(snapshot)) ? begun : undefined;
}

/** The members that need the snapshot's data: all or none. */
const lackingMembers = (context: Context, snapshot: SnapshotToRestore): readonly Host[] =>
  unfinishedRestoreFrom(context, snapshot) ? [] : etcdMembers(context.cluster);

/** Warns that this run resumes an earlier restore from the same backup instead of repeating it. */
export const warnOfResumedRestore =
  (snapshot: SnapshotToRestore) =>
  (context: Context, { emit }: { emit: Emit }): void => {
    if (unfinishedRestoreFrom(context, snapshot) === undefined) return;
    emit({
      code: 'warning',
      message: 'a restore from this backup was started but did not finish: this run resumes it, and keeps what was written to etcd since',
      hint: 'to start over, first close it with slipway apply, or with slipway restore --discard, which also deletes the previous data',
    });
  };

/**
 * Throws RESTORE_NO_SPACE (refused) before anything is sent. The snapshot, the restored data and a new write-ahead log are temporarily
 * stored next to the current data.
 */
export function refuseWithoutSpace(context: Context, snapshot: SnapshotToRestore): void {
  for (const host of lackingMembers(context, snapshot)) {
    const { name } = host;
    const needed = 2 * snapshot.size + LOG_BYTES - partialRestoreSize(context, host);
    const free = context.facts[name]?.disks.find(({ path }) => path === DATA)?.free;
    if (free === undefined || free >= needed) continue;
    throw new SlipwayError(`${size(free)} are free for ${DATA}, and the backup data needs ${size(needed)}`, {
      code: 'RESTORE_NO_SPACE',
      category: 'refused',
      where: { host: name },
      hint: `free disk space on ${name}; slipway restore --discard deletes the data kept by earlier restores`,
    });
  }
}

/** Any other change to the cluster closes an unfinished restore, so restoring the same backup later starts over. */
export const endRestore: Phase<Context> = {
  id: 'end-restore',
  title: 'Finish a restore',
  summary: 'Marks an unfinished restore as finished.',
  plan(context) {
    const planned = plannedHosts(context).filter(isEtcdMember);
    // A joining member has no restore to close, so close it on the existing members.
    const members = planned.every((host) => hasData(context, host)) ? planned : etcdMembers(context.cluster);
    return (isRestore(context) ? [] : members)
      .filter((host) => restoredFrom(context, host)?.ended === false)
      .map(({ name }) => ({
        id: stepId(name, 'restore', 'end'),
        host: name,
        summary: 'mark the restore as finished',
        action: { kind: 'script', script: END_RESTORE },
        drift: false,
      }));
  },
};

/** Deletes the data that restores have set aside, and closes an unfinished restore. */
export const discardKept: Phase<Context> = {
  id: 'discard-kept',
  title: 'Delete data kept by restores',
  summary: 'Deletes the previous etcd data that restores have kept.',
  plan: (context) =>
    etcdMembers(context.cluster).flatMap((host): Desired[] => {
      const paths = keptData(context, host).map((name) => `${DATA}/${name}`);
      if (restoredFrom(context, host)?.ended === false) paths.push(RESTORED_FROM);
      if (paths.length === 0) return [];
      return [
        {
          id: stepId(host.name, 'restore', 'discard'),
          host: host.name,
          summary: `delete ${paths.join(', ')}`,
          ...deleting(keptData(context, host).length === 0 ? [] : [{ what: 'the etcd data from before the restore', host: host.name }]),
          action: { kind: 'script', script: sh`rm -rf ${paths}` },
        },
      ];
    }),
};
