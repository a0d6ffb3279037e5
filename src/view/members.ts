import * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import { once } from '../base/once.ts';
import { scriptOf } from '../base/scripts.ts';
import { list } from '../base/words.ts';
import { DATA, ETCDCTL, HAS_SERVED, LOCAL_ETCDCTL } from '../components/etcd.ts';
import { BIN, controlPlanes, etcdMembers, nodeAddress, servers } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { HostState } from '../engine/state.ts';
import { readAnswer } from '../kube/answer.ts';
import { parseMembers, type Member } from '../kube/etcd.ts';
import type { Observed } from './observed.ts';

export type { Member };

/**
 * Names the backup restore that a member's data came from. It is followed by a line `fresh` if no host had an API server, and by `end` once
 * that restore has finished.
 */
export const RESTORED_FROM = `${DATA}/restored-from`;

/** Shell text that marks the restore as finished on a member. */
export const END_RESTORE = `echo end >>${RESTORED_FROM} && sync -d ${RESTORED_FROM}`;

/** Where a restore puts the snapshot that it sends to a member. */
export const SENT = `${DATA}/restore.db`;

/** Prints the etcd members: through the API server's endpoints on a control plane, and from the local member on an etcd-only host. */
const PRINT_MEMBERS = `s_list() { timeout 8 "$@" --dial-timeout=2s --command-timeout=5s member list -w json 2>/dev/null | sed 's/^/members /'; }
if [ -s /etc/kubernetes/pki/apiserver-etcd-client.key ]; then s_list ${ETCDCTL}
elif [ -e ${BIN}/etcdctl ] && systemctl is-active --quiet etcd.service; then s_list ${LOCAL_ETCDCTL}; fi`;

/**
 * Prints `data` if the host has etcd data, `gone` if it had some before, and `size BYTES` for the database. On a control plane or member
 * where etcd responds, prints `members JSON`. Also prints `restored LINE` for each line of RESTORED_FROM, `kept NAME` for data that a
 * restore has kept, `begun BYTES` for the leftovers of an interrupted restore, `deleted FILE` for missing data files, and `NOSPACE` if etcd
 * rejects writes for lack of space.
 */
export const MEMBERS_PROBE = {
  name: 'members',
  script: `if [ -d ${DATA}/member ] || [ -d ${DATA}/restored/member ]; then echo data; elif [ -e ${HAS_SERVED} ]; then echo gone; fi
[ ! -d ${DATA}/member ] || stat -c 'size %s' ${DATA}/member/snap/db
[ ! -e ${RESTORED_FROM} ] || sed 's/^/restored /' ${RESTORED_FROM}
for s_p in ${DATA}/before-restore-*; do [ ! -e "$s_p" ] || echo "kept \${s_p##*/}"; done
for s_p in ${SENT} ${DATA}/restored; do [ ! -e $s_p ] || echo "begun $(du -s -B1 $s_p | cut -f 1)"; done
[ ! -d ${DATA}/member ] || timeout 3 bash -c 'exec 3<>/dev/tcp/127.0.0.1/2381 && printf "GET /health HTTP/1.0\\r\\n\\r\\n" >&3 && cat <&3' 2>/dev/null | grep -o NOSPACE
${scriptOf('view/etcd-files', { DATA, MARKER: HAS_SERVED })}
${PRINT_MEMBERS}`,
};

/** The number of voting members that etcd needs for a quorum. */
export const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;

export const peerUrl = (host: Host): string => `https://${nodeAddress(host)}:2380`;

/** What the probe printed on a host. */
const linesFrom = ({ states }: Pick<Observed, 'states'>, { name }: Host): string[] =>
  (states[name]?.probes[MEMBERS_PROBE.name] ?? '').split('\n');

export const hasData = (observed: Pick<Observed, 'states'>, host: Host): boolean => linesFrom(observed, host).includes('data');

/** Whether any member that was read has data. */
export const etcdHasData = (observed: Observed): boolean => etcdMembers(observed.cluster).some((host) => hasData(observed, host));

/** Whether etcd rejects writes: its quota is exhausted, or was and the alarm has not been cleared. */
export const hasNoSpaceAlarm = (observed: Pick<Observed, 'states'>, host: Host): boolean => linesFrom(observed, host).includes('NOSPACE');

/** Whether a host had etcd data and now has none: the data is lost, or its disk is not mounted. */
export const hasLostData = (observed: Pick<Observed, 'states'>, host: Host): boolean => linesFrom(observed, host).includes('gone');

/** The missing data files of a host. etcd keeps running with deleted files and reports healthy, but their content is lost when it stops. */
export const deletedEtcdFiles = (observed: Pick<Observed, 'states'>, host: Host): ('database' | 'log')[] =>
  (['database', 'log'] as const).filter((file) => linesFrom(observed, host).includes(`deleted ${file}`));

/** Whether etcd can be restored from this host's data. */
export const hasDatabase = (observed: Pick<Observed, 'states'>, host: Host): boolean =>
  hasData(observed, host) && !deletedEtcdFiles(observed, host).includes('database');

/** The etcd member of a host that has lost its data. It must be removed from etcd before the host is added again. */
export const lostMember = (observed: Pick<Observed, 'states'>, host: Host, members: readonly Member[]): Member | undefined =>
  members.find((member) => member.peerUrl === peerUrl(host) && member.started && !hasData(observed, host));

/** Bytes of etcd's database on a host; 0: not known. */
export function dataSize(observed: Pick<Observed, 'states'>, host: Host): number {
  const [, bytes = '0'] = linesFrom(observed, host).flatMap((line) => /^size (\d{1,15})$/.exec(line) ?? []);
  return Number(bytes);
}

/** Bytes that an interrupted restore left on a host, which the next restore overwrites. */
export const partialRestoreSize = (observed: Pick<Observed, 'states'>, host: Host): number =>
  linesFrom(observed, host).reduce((sum, line) => sum + Number(/^begun (\d{1,15})$/.exec(line)?.[1] ?? 0), 0);

/**
 * Extra seconds for etcd to receive or load a database of this size, at 10 MiB per second. Counted in whole GiB, so that a plan stays the
 * same while the database grows.
 */
export const secondsForData = (bytes: number): number => 100 * Math.floor(bytes / 2 ** 30);

/** A restore from a backup. */
export interface Restore {
  name: string;
  /** No host had an API server when it began. */
  fresh: boolean;
  ended: boolean;
}

/** The restore that a host's data came from. */
export function restoredFrom(observed: Pick<Observed, 'states'>, host: Host): Restore | undefined {
  const [name, ...more] = linesFrom(observed, host).flatMap((line) => /^restored ([\w-]{1,100})$/.exec(line)?.[1] ?? []);
  return name === undefined ? undefined : { name, fresh: more.includes('fresh'), ended: more.includes('end') };
}

/**
 * The restore that all members' data came from, if none has marked it finished. If a member lacks that data, the others may have moved on
 * with new writes and other members, so data restored from the snapshot now would not match.
 */
export function unfinishedRestore(observed: Observed): Restore | undefined {
  const all = etcdMembers(observed.cluster).map((host) => (hasDatabase(observed, host) ? restoredFrom(observed, host) : undefined));
  const [first] = all;
  return all.every((one) => one?.ended === false && one.name === first?.name) ? first : undefined;
}

/** The names of the data directories that restores have kept on a host. */
export const keptData = (observed: Pick<Observed, 'states'>, host: Host): string[] =>
  linesFrom(observed, host).flatMap((line) => /^kept (before-restore-[\w-]{1,40})$/.exec(line)?.[1] ?? []);

/**
 * All members, as etcd lists them to this control plane or member. Empty if etcd is absent or does not respond there. Throws
 * MEMBERS_REFUSED (refused).
 */
export function membersFrom(observed: Pick<Observed, 'states'>, host: Host): readonly Member[] {
  const state = observed.states[host.name];
  if (state === undefined) return [];
  const members = listedIn(state);
  if (members === undefined) throw membersRefused(host, 'its member list is not what etcdctl prints');
  const invalid = members.find((member) => !isValid(member));
  if (invalid) throw membersRefused(host, JSON.stringify({ id: invalid.id, name: invalid.name, url: invalid.peerUrl }).slice(0, 200));
  return members;
}

const listedIn = once(({ probes }: HostState): Member[] | undefined => {
  const json = /^members (.*)$/m.exec(probes[MEMBERS_PROBE.name] ?? '')?.[1];
  return json === undefined ? [] : parseMembers(json);
});

/** All members, and the control plane that listed them. */
export interface KnownMembers {
  by: Host;
  members: readonly Member[];
}

/** Undefined if etcd is not installed yet or does not respond. */
export function knownMembers(observed: Observed): KnownMembers | undefined {
  return controlPlanes(observed.cluster)
    .map((by) => ({ by, members: membersFrom(observed, by) }))
    .find(({ members }) => members.length > 0);
}

/** Whether a host is an etcd learner, which serves no snapshots and few other requests. */
export const isLearner = (observed: Observed, host: Host): boolean =>
  knownMembers(observed)?.members.some((member) => member.learner && member.peerUrl === peerUrl(host)) === true;

/** The members of the cluster file that count for the quorum, or will when they have joined. */
export const votersOf = (observed: Observed): Host[] => etcdMembers(observed.cluster).filter((host) => !isLearner(observed, host));

/**
 * Detects a split brain. Members that a restore abandoned may start again and form their own quorum. There are then two etcd clusters
 * with different data, and only the operator knows which is the right one. `views`: the member list that each host sees. Undefined if
 * there is at most one cluster.
 */
export function detectEtcdSplit(
  views: readonly { by: Host; peerUrls: readonly string[] }[],
): { message: string; host: string; hint: string } | undefined {
  // Skips hosts that were not read, whose address may be unknown.
  const responses = views.filter(({ peerUrls }) => peerUrls.length > 0);
  const serving = responses.filter(({ by, peerUrls }) => peerUrls.includes(peerUrl(by))).map(({ by }) => by);
  for (const { by, peerUrls } of responses) {
    const apart = serving.filter((host) => !peerUrls.includes(peerUrl(host))).map(({ name }) => name);
    if (apart.length === 0) continue;
    return {
      message: `there are two etcd clusters: one responds on ${by.name}, and another on ${list(apart)}`,
      host: apart[0]!,
      hint:
        `the first does not have ${list(apart)} among its members, as after a restore without them. Stop the one whose data you want to discard ` +
        '(systemctl stop etcd, on each of its hosts), and run the command again',
    };
  }
  return undefined;
}

/** Throws ETCD_SPLIT (refused). */
export function refuseSplitEtcd(observed: Observed): void {
  const split = detectEtcdSplit(
    servers(observed.cluster).map((by) => ({ by, peerUrls: membersFrom(observed, by).map((member) => member.peerUrl) })),
  );
  if (split === undefined) return;
  throw new SlipwayError(split.message, { code: 'ETCD_SPLIT', category: 'refused', where: { host: split.host }, hint: split.hint });
}

/** Names and URLs go into commands on other hosts. An invalid member cannot be skipped, because it counts for the quorum. */
const isValid = ({ name, peerUrl: url }: Member): boolean =>
  /^[\w.-]*$/.test(name) && /^https?:\/\/[\w.:[\]-]+$/.test(url) && URL.canParse(url);

function membersRefused({ name: host }: Host, what: string): SlipwayError {
  return new SlipwayError(`${host} lists an invalid etcd member: ${what}`, {
    code: 'MEMBERS_REFUSED',
    category: 'refused',
    where: { host },
    hint: 'etcdctl member list on the control plane shows all of them; remove an unmanaged member with etcdctl member remove.',
  });
}

/** Prints the health of each member, as JSON. */
export const MEMBER_HEALTH = `${ETCDCTL} --dial-timeout=2s --command-timeout=4s endpoint health --cluster -w json 2>/dev/null || :`;

const healthSchema = z.array(z.object({ endpoint: z.url(), health: z.boolean(), error: z.string().optional() }));

/**
 * The names of the healthy members, from the output of the control plane that listed them. `despiteAlarms` also counts members with an
 * alarm such as NOSPACE: etcdctl checks alarms only after a member has responded with a quorum.
 */
export function healthyMembers({ by, members }: KnownMembers, printed: string, { despiteAlarms = false } = {}): Set<string> {
  const answers = printed.trim() === '' ? [] : readAnswer(by.name, printed, healthSchema);
  const address = (url: string): string => new URL(url).hostname;
  const counted = answers.filter(({ health, error = '' }) => health || (despiteAlarms && error.startsWith('Active Alarm(s):')));
  const healthy = new Set(counted.map(({ endpoint }) => address(endpoint)));
  return new Set(members.flatMap((member) => (healthy.has(address(member.peerUrl)) ? [member.name] : [])));
}
