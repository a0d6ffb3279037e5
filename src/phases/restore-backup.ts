import { SlipwayError } from '../base/errors.ts';
import { sh, type Shell } from '../base/quote.ts';
import { size } from '../base/words.ts';
import { API_ENDPOINT_UNIT } from '../components/api-endpoint.ts';
import { backup, STATE_COPIES } from '../components/backup.ts';
import { DATA, etcd, LOCAL_ETCDCTL } from '../components/etcd.ts';
import { components } from '../components/index.ts';
import { API_SERVER_UNIT } from '../components/kube-apiserver.ts';
import { node } from '../components/node.ts';
import { controlPlanes, etcdMembers, isEtcdMember, isNode } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Emit } from '../engine/events.ts';
import type { Phase } from '../engine/phase.ts';
import { deleting, OPERATOR, stepId, waiting, type Desired, type StepId } from '../engine/step.ts';
import {
  begunSize,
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
import { FORGET_IDENTITY } from './foreign/units.ts';
import { REGISTER, restartAfterRestore } from './nodes.ts';
import { removalSummary, removeAgain, removedHostNames } from './restore-hosts.ts';
import { LOG_BYTES, MAKE_ROOM, restoredData, revisionAt, START_API } from './restore.ts';
import { hasUnit, isLoaded } from './rollout/turn.ts';
import { installOn } from './steps/install.ts';
import { tellAnew } from './steps/tell-anew.ts';

/** The snapshot of a backup, as far as a plan needs it. */
export interface SnapshotToRestore {
  sha256: string;
  size: number;
  /** Names this restore, unless it goes on with one that was begun. */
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

/** All members get their data from one snapshot. Nothing is stopped before all of them have it, and the API serves again only when etcd does. */
export const restoreBackup = (snapshot: SnapshotToRestore): Phase<Context> => ({
  id: 'restore-backup',
  title: 'Restore etcd',
  summary: 'Restores every etcd member from one backup; the previous data stays on the hosts.',
  plan(context) {
    const { cluster } = context;
    const members = etcdMembers(cluster);
    // The token of the new etcd: members that had no part in this restore are never taken for its own.
    const name = prefixOf(snapshot) + snapshot.run;
    const lacking = lackingMembers(context, snapshot);
    // Those that the apply of an earlier run has begun to make are left to apply again: no node may know them yet.
    const servers = begunWith(context, snapshot)?.fresh
      ? []
      : controlPlanes(cluster).filter((host) => isLoaded(context, host, API_SERVER_UNIT));
    // Also one that runs behind a mask or without its file: it would serve what it remembers. That one is started by apply, which mends its unit.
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
        text: MAKE_ROOM,
        needs: members.map((member) => step(member, 'serves')),
      }),
      ...servers.map((host) =>
        script(host, 'api', {
          summary: 'start the API server and restart components with cached state',
          text: START_API,
          needs: [step(members[0]!, 'room')],
        }),
      ),
      ...servers.slice(0, removed.length > 0 ? 1 : 0).map((host) =>
        script(host, 'removed', {
          summary: removalSummary(removed),
          // As early as possible. A webhook may refuse it until the nodes are back: the second half of the restore then does it.
          text: `(\n${removeAgain(context, removed)}\n) || :`,
          needs: [step(host, 'api')],
        }),
      ),
      ...servers.slice(0, 1).map((host) =>
        script(host, 'services', {
          summary: 'restart cluster services that are backing off from the API',
          // The snapshot may be from before a rotation. In the middle of one the servers disagree, which stops no restore: its end tells them anew.
          text: `${restartAfterRestore(context)}\n(\n${tellAnew(cluster)}\n) || :`,
          needs: servers.map((server) => step(server, 'api')),
        }),
      ),
      // Where all control planes are new, apply starts their API servers, and then the nodes anew.
      ...(servers.length === 0 ? [] : cluster.hosts)
        .filter((host) => isNode(host) && isLoaded(context, host, 'kubelet.service') && isLoaded(context, host, 'flanneld.service'))
        .map((host) =>
          script(host, 'node', {
            summary: 'restart the kubelet, flanneld and kube-proxy',
            // The run that follows lets in a node that the data have as removed, and tells one of servers that it does not know.
            text: `${startEndpoint(context, host)}(\n${REGISTER}) || systemctl try-restart --no-block kube-proxy.service`,
            needs: servers.map((server) => step(server, 'api')),
          }),
        ),
    ];
  },
});

/** The keys, certificates and authorities that the other daemons of a host have: those of the backup may be from before a rotation. */
function keysOn(context: Context, host: Host): Desired[] {
  const { files } = stateOf(context, host);
  const keys = installOn(context, host, ...components.filter((component) => ![etcd, node, backup].includes(component)))
    .flatMap(({ inputs }) => inputs)
    .filter(({ action }) => action.kind === 'file' && 'ref' in action.content && files[action.path] !== undefined);
  const forget: Desired = {
    id: stepId(host.name, 'restore', 'identity'),
    host: host.name,
    summary: 'discard the kubelet’s automatically renewed certificate',
    action: { kind: 'script', script: FORGET_IDENTITY },
    onlyIfAny: keys.map(({ id }) => id),
  };
  return [...keys, forget];
}

/** It was stopped where it knew other authorities. */
const startEndpoint = (context: Context, host: Host): Shell =>
  isLoaded(context, host, API_ENDPOINT_UNIT) ? sh`systemctl start ${API_ENDPOINT_UNIT}\n` : '';

/** From here on it is the state directory of who restores that counts, be it an older one. */
const forgetCopies = sh`rm -rf ${STATE_COPIES}`;

const prefixOf = ({ sha256 }: Pick<SnapshotToRestore, 'sha256'>): string => `restore-${sha256.slice(0, 16)}-`;

/** The restore from the same snapshot that an earlier run has left unfinished. */
export function begunWith(context: Context, snapshot: Pick<SnapshotToRestore, 'sha256'>): Restore | undefined {
  const begun = unfinishedRestore(context);
  return begun?.name.startsWith(prefixOf(snapshot)) ? begun : undefined;
}

/** Those that get the data of the snapshot: all or none. */
const lackingMembers = (context: Context, snapshot: SnapshotToRestore): readonly Host[] =>
  begunWith(context, snapshot) ? [] : etcdMembers(context.cluster);

/** What an earlier run with the same backup did is not done again. */
export const warnOfBegun =
  (snapshot: SnapshotToRestore) =>
  (context: Context, { emit }: { emit: Emit }): void => {
    if (begunWith(context, snapshot) === undefined) return;
    emit({
      code: 'warning',
      message: 'a restore from this backup was started but did not finish: this run resumes it, and keeps what was written to etcd since',
      hint: 'to start over, first close it with slipway apply, or with slipway restore --discard, which also deletes the previous data',
    });
  };

/** Throws RESTORE_NO_SPACE (refused) before anything is sent: the snapshot, the data made of it, and a new log lie beside the data for a while. */
export function refuseWithoutRoom(context: Context, snapshot: SnapshotToRestore): void {
  for (const host of lackingMembers(context, snapshot)) {
    const { name } = host;
    const needed = 2 * snapshot.size + LOG_BYTES - begunSize(context, host);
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

/** Who goes on with the cluster is done with the restore, and means another one when he names the same backup again. */
export const endRestore: Phase<Context> = {
  id: 'end-restore',
  title: 'Finish a restore',
  summary: 'Marks an unfinished restore as finished.',
  plan(context) {
    const planned = plannedHosts(context).filter(isEtcdMember);
    // One that joins has nothing to note: the others do.
    const members = planned.every((host) => hasData(context, host)) ? planned : etcdMembers(context.cluster);
    return (context.restoring ? [] : members)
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

/** Deletes what restores have put aside, and ends one that was begun. */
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
