import { SlipwayError } from '../base/errors.ts';
import { quote, type Shell } from '../base/quote.ts';
import { list, several, size } from '../base/words.ts';
import { DATA, DEFRAG_SCRIPT, LOCAL_ETCDCTL } from '../components/etcd.ts';
import { API_SERVER_UNIT } from '../components/kube-apiserver.ts';
import { BIN, controlPlanes, isControlPlane, isEtcdMember, KUBECTL } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Emit } from '../engine/events.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { etcdSpace } from './etcd-space.ts';
import { isLoaded } from './rollout/turn.ts';
import { untilDone } from './steps/manifests.ts';
import { dataSize, secondsForData, hasData, hasDatabase, knownMembers, peerUrl, RESTORED_FROM } from '../view/members.ts';

/** The surviving etcd member is the one host in the limit. */
export interface RestoreFrom {
  /** Members that cannot be reached will never come back. */
  othersAreGone: boolean;
}

/** Makes the one planned host a single-member etcd cluster with its current data. `at`: when the run began, in ms since the epoch. */
export const restoreMember = (at: number): Phase<Context> => ({
  id: 'restore-member',
  title: 'Restore etcd',
  summary: 'Rebuilds etcd as a single-member cluster from a surviving member; the previous data stays on the host.',
  plan: (context) =>
    plannedHosts(context).flatMap((host): Desired[] => {
      // An earlier run may have restored etcd already.
      const restored = knownMembers(context) !== undefined;
      const etcd: Desired = {
        id: stepId(host.name, 'restore', 'etcd'),
        host: host.name,
        summary: `make ${host.name} the only etcd member, with its current data`,
        action: { kind: 'script', script: restoreScript(context, host, at), timeoutSeconds: 3600 },
      };
      const first = restored ? etcdSpace.plan(context) : [etcd];
      // The member's clients: the local API server, and those without a local member.
      const clients = controlPlanes(context.cluster).filter(
        (one) => (one === host || !isEtcdMember(one)) && isLoaded(context, one, API_SERVER_UNIT),
      );
      const api = clients
        .filter((client) => !(restored && stateOf(context, client).units[API_SERVER_UNIT]?.active === 'active'))
        .map(({ name }): Desired => ({
          id: stepId(name, 'restore', 'api'),
          host: name,
          summary: 'start the API server and restart components with cached state',
          action: { kind: 'script', script: START_API },
          after: first.map(({ id }) => id),
        }));
      return [...first, ...api];
    }),
});

/**
 * Also restarts the controller manager and the scheduler, which would otherwise act on stale caches for a while.
 *
 * @see https://kubernetes.io/docs/tasks/administer-cluster/configure-upgrade-etcd/ ("Restoring an etcd cluster")
 */
export const START_API = `systemctl start --no-block kube-apiserver.service
${untilDone(`${KUBECTL} get --raw /readyz`, 120)}
systemctl restart --no-block kube-controller-manager.service kube-scheduler.service`;

/** Runs on a member. Restored data includes any NOSPACE alarm, and an API server that cannot write never becomes ready. */
export const FREE_SPACE: Shell = `s_alarms=$(${LOCAL_ETCDCTL} --command-timeout=10s alarm list)
case $s_alarms in *NOSPACE*) ${DEFRAG_SCRIPT} space ;; esac`;

/** @see https://etcd.io/docs/v3.6/op-guide/recovery/ */
function restoreScript(context: Context, host: Host, at: number): Shell {
  const script: Shell = context.render('etcd/restore.sh.hbs', {
    etcdctl: LOCAL_ETCDCTL,
    member: quote(`${host.name}=${peerUrl(host)}`),
    api: isControlPlane(host),
    revision: revisionAt(at),
    untilItAnswers: untilDone('s_answers', 120 + secondsForData(dataSize(context, host))),
  });
  return `${restoredData(context, host)}\n${script}${FREE_SPACE}`;
}

/**
 * The revision at which restored data continues. A snapshot does not show which revision earlier restores reached, and the hosts that knew
 * may be gone. So it is derived from the clock, at 10,000 per second, which exceeds any sustained write rate. It has 14 digits until the
 * year 2286.
 */
export const revisionAt = (ms: number): number => 10 * ms;

/** The shell functions that replace a member's data, from any source. */
export function restoredData(context: Context, host: Host): Shell {
  return context.render('etcd/restored-data.sh.hbs', {
    data: DATA,
    restoredFrom: RESTORED_FROM,
    etcdutl: `${BIN}/etcdutl`,
    name: quote(host.name),
    peerUrl: quote(peerUrl(host)),
  });
}

/** Only a warning: a unit cannot be repaired without quorum, so etcd has to be restored first. */
export function warnOfUnstartedApi(context: Context, { emit }: { emit: Emit }): void {
  const host = plannedHosts(context)[0]!;
  if (!isControlPlane(host) || isLoaded(context, host, API_SERVER_UNIT)) return;
  emit({
    code: 'warning',
    message: `${API_SERVER_UNIT} of ${host.name} is masked or has no file: etcd is restored, and the API stays unavailable`,
    hint: `slipway repair --limit ${host.name} brings it back afterwards`,
  });
}

/** The disk space for a new write-ahead log. */
export const LOG_BYTES = 256 * 2 ** 20;

/**
 * Throws (all refused): RESTORE_NEEDLESS while etcd has quorum; RESTORE_NO_DATA if there is nothing to restore from; RESTORE_OTHERS if
 * another reachable host has etcd data, because the two histories would diverge; RESTORE_UNREACHABLE if other members are unreachable and
 * not confirmed as gone; and RESTORE_NO_SPACE.
 */
export function refuseRestore(context: Context, { othersAreGone }: RestoreFrom): void {
  const host = plannedHosts(context)[0]!;
  const member = host.name;
  const refuse = (code: string, message: string, hint: string): never => {
    throw new SlipwayError(message, { code, category: 'refused', where: { host: member }, hint });
  };
  if (!isEtcdMember(host) || !hasDatabase(context, host))
    refuse('RESTORE_NO_DATA', `${member} has no etcd data`, 'name the host whose etcd is to be kept');
  const members = knownMembers(context)?.members;
  if (members?.every(({ name }) => name === member)) return;
  if (members)
    refuse(
      'RESTORE_NEEDLESS',
      'etcd answers: most of its members are up',
      'slipway remove HOST --dead removes a lost host, and slipway join adds a new one',
    );
  const others = context.cluster.hosts.filter((other) => other !== host && isEtcdMember(other));
  const there = others.filter((other) => hasData(context, other));
  if (there.length > 0)
    refuse(
      'RESTORE_OTHERS',
      `${list(there.map(({ name }) => name))}: also reachable, with etcd data`,
      `start its etcd if that restores quorum; to abandon it, run slipway reset --limit ${there[0]!.name} first`,
    );
  const silent = others.filter(({ name }) => context.facts[name] === undefined).map(({ name }) => name);
  if (silent.length > 0 && !othersAreGone)
    refuse(
      'RESTORE_UNREACHABLE',
      `${several(silent)} cannot be reached from here, which does not mean that ${silent.length === 1 ? 'it is' : 'they are'} gone`,
      `as soon as most members are up again, etcd recovers automatically and nothing is lost; if they will never return, add --others-are-gone`,
    );
  const free = context.facts[member]?.disks.find(({ path }) => path === DATA)?.free;
  const needed = dataSize(context, host) + LOG_BYTES;
  if (free !== undefined && free < needed)
    refuse(
      'RESTORE_NO_SPACE',
      `${size(free)} are free for ${DATA}, and the restored data needs ${size(needed)} in addition to the current data`,
      `free disk space on ${member}; data kept by earlier runs is in ${DATA}/before-restore-*: move it elsewhere if you need it`,
    );
}
