import * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import { scriptOf } from '../base/scripts.ts';
import { list } from '../base/words.ts';
import { DATA, ETCDCTL, HAS_SERVED, LOCAL_ETCDCTL } from '../components/etcd.ts';
import { BIN, controlPlanes, etcdMembers, nodeAddress, servers } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { readAnswer } from '../kube/answer.ts';
import type { Observed } from './observed.ts';

/** A member as etcd itself lists it. */
export interface Member {
  id: string;
  /** Empty until it has started for the first time. */
  name: string;
  peerUrl: string;
  started: boolean;
  learner: boolean;
}

/** Which restore from a backup a member has its data from; then a line `fresh` where no host had an API server, and `end` when that restore is over. */
export const RESTORED_FROM = `${DATA}/restored-from`;

/** Shell text for a member. */
export const END_RESTORE = `echo end >>${RESTORED_FROM} && sync -d ${RESTORED_FROM}`;

/** Where a restore puts the snapshot that it sends to a member. */
export const SENT = `${DATA}/restore.db`;

/** As its API server sees them on a control plane, and as it does itself on a host that has etcd alone. */
const PRINT_MEMBERS = `s_list() { timeout 8 "$@" --dial-timeout=2s --command-timeout=5s member list -w simple 2>/dev/null | sed 's/^/member, /'; }
if [ -s /etc/kubernetes/pki/apiserver-etcd-client.key ]; then s_list ${ETCDCTL}
elif [ -e ${BIN}/etcdctl ] && systemctl is-active --quiet etcd.service; then s_list ${LOCAL_ETCDCTL}; fi`;

/**
 * Prints `data` on a host that has etcd's data, `gone` where there were some, `size BYTES` of them, and on a control plane or a member all members, when etcd answers;
 * `restored LINE` for each of RESTORED_FROM, `kept NAME` for data that a restore has put aside, `begun BYTES` for
 * what one that was stopped had sent or made, `deleted FILE` for what is missing of the data, and `NOSPACE` where etcd takes no more writes for want of space.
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

/** How many of so many voting members must be there for etcd to answer. */
export const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;

export const peerUrl = (host: Host): string => `https://${nodeAddress(host)}:2380`;

/** What the probe printed on a host. */
const linesFrom = ({ states }: Pick<Observed, 'states'>, { name }: Host): string[] =>
  (states[name]?.probes[MEMBERS_PROBE.name] ?? '').split('\n');

export const hasData = (observed: Pick<Observed, 'states'>, host: Host): boolean => linesFrom(observed, host).includes('data');

/** Whether any member that was read has. */
export const etcdHasData = (observed: Observed): boolean => etcdMembers(observed.cluster).some((host) => hasData(observed, host));

/** Whether etcd takes no more writes: its quota is used up, or was and nobody has told it that there is room again. */
export const lacksSpace = (observed: Pick<Observed, 'states'>, host: Host): boolean => linesFrom(observed, host).includes('NOSPACE');

/** Whether etcd had data on a host and has none: they are lost, or their disk is not mounted. */
export const hasLostData = (observed: Pick<Observed, 'states'>, host: Host): boolean => linesFrom(observed, host).includes('gone');

/** What is missing of the data that a host has. etcd goes on with files that were deleted, and says that it is well: what they hold is lost when it ends. */
export const deletedOn = (observed: Pick<Observed, 'states'>, host: Host): ('database' | 'log')[] =>
  (['database', 'log'] as const).filter((file) => linesFrom(observed, host).includes(`deleted ${file}`));

/** Whether etcd can be restored from what a host has. */
export const hasDatabase = (observed: Pick<Observed, 'states'>, host: Host): boolean =>
  hasData(observed, host) && !deletedOn(observed, host).includes('database');

/** The member that a host was, where it has nothing of it any more: that leaves etcd before the host is added again. */
export const lostMember = (observed: Pick<Observed, 'states'>, host: Host, members: readonly Member[]): Member | undefined =>
  members.find((member) => member.peerUrl === peerUrl(host) && member.started && !hasData(observed, host));

/** Bytes of etcd's database on a host; 0: not known. */
export function dataSize(observed: Pick<Observed, 'states'>, host: Host): number {
  const [, bytes = '0'] = linesFrom(observed, host).flatMap((line) => /^size (\d{1,15})$/.exec(line) ?? []);
  return Number(bytes);
}

/** Bytes that a stopped restore has left on a host, and that the next one writes over. */
export const begunSize = (observed: Pick<Observed, 'states'>, host: Host): number =>
  linesFrom(observed, host).reduce((sum, line) => sum + Number(/^begun (\d{1,15})$/.exec(line)?.[1] ?? 0), 0);

/** Seconds more that etcd gets to receive or load a database of so many bytes: 10 MiB in each, counted in whole GiB so that a plan stays the same while it grows. */
export const secondsForData = (bytes: number): number => 100 * Math.floor(bytes / 2 ** 30);

/** A restore from a backup. */
export interface Restore {
  name: string;
  /** No host had an API server when it began. */
  fresh: boolean;
  ended: boolean;
}

/** The one that a host has its data from. */
export function restoredFrom(observed: Pick<Observed, 'states'>, host: Host): Restore | undefined {
  const [name, ...more] = linesFrom(observed, host).flatMap((line) => /^restored ([\w-]{1,100})$/.exec(line)?.[1] ?? []);
  return name === undefined ? undefined : { name, fresh: more.includes('fresh'), ended: more.includes('end') };
}

/**
 * The one from which all members have their data, and of whose end none knows. Where a member lacks them, the others may have gone on with them, and with
 * other members: no data that are made of the snapshot now would fit.
 */
export function unfinishedRestore(observed: Observed): Restore | undefined {
  const all = etcdMembers(observed.cluster).map((host) => (hasDatabase(observed, host) ? restoredFrom(observed, host) : undefined));
  const [first] = all;
  return all.every((one) => one?.ended === false && one.name === first?.name) ? first : undefined;
}

/** What restores have put aside on a host, by its names there. */
export const keptData = (observed: Pick<Observed, 'states'>, host: Host): string[] =>
  linesFrom(observed, host).flatMap((line) => /^kept (before-restore-[\w-]{1,40})$/.exec(line)?.[1] ?? []);

/** All members, as etcd lists them to this control plane or member; none: it does not answer there, or is not there. Throws MEMBERS_REFUSED (refused). */
export function membersFrom(observed: Pick<Observed, 'states'>, host: Host): Member[] {
  return linesFrom(observed, host).flatMap((line) => {
    const [kind, id = '', status, name = '', urls = '', , learner] = line.split(', ');
    if (kind !== 'member') return [];
    const peer = urls.split(',')[0]!;
    refuseStrange(host, { id, name, url: peer });
    return [{ id, name, peerUrl: peer, started: status === 'started', learner: learner === 'true' }];
  });
}

/** All members, and the control plane that told. */
export interface KnownMembers {
  by: Host;
  members: readonly Member[];
}

/** undefined: there is no etcd yet, or none that answers. */
export function knownMembers(observed: Observed): KnownMembers | undefined {
  return controlPlanes(observed.cluster)
    .map((by) => ({ by, members: membersFrom(observed, by) }))
    .find(({ members }) => members.length > 0);
}

/** Whether etcd has a host as a learner: that gives no snapshot, and answers few other questions. */
export const isLearner = (observed: Observed, host: Host): boolean =>
  knownMembers(observed)?.members.some((member) => member.learner && member.peerUrl === peerUrl(host)) === true;

/** The members of the cluster file that count for the quorum, or will when they have joined. */
export const votersOf = (observed: Observed): Host[] => etcdMembers(observed.cluster).filter((host) => !isLearner(observed, host));

/**
 * Members that were given up in a restore, and start again, may be a majority among themselves: then there are two etcds, each with data of its own, and
 * nobody but the operator knows which is the cluster's. `views`: the members that etcd lists to each host that asks. undefined: there is one at most.
 */
export function splitOf(
  views: readonly { by: Host; peerUrls: readonly string[] }[],
): { message: string; host: string; hint: string } | undefined {
  // Of one that was not read, not even the address may be known.
  const told = views.filter(({ peerUrls }) => peerUrls.length > 0);
  const serving = told.filter(({ by, peerUrls }) => peerUrls.includes(peerUrl(by))).map(({ by }) => by);
  for (const { by, peerUrls } of told) {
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
  const split = splitOf(
    servers(observed.cluster).map((by) => ({ by, peerUrls: membersFrom(observed, by).map((member) => member.peerUrl) })),
  );
  if (split === undefined) return;
  throw new SlipwayError(split.message, { code: 'ETCD_SPLIT', category: 'refused', where: { host: split.host }, hint: split.hint });
}

/** They are named in commands on other hosts. One that is left out would be missing where the quorum is counted. */
function refuseStrange({ name: host }: Host, member: { id: string; name: string; url: string }): void {
  const known = /^[\da-f]{1,16}$/.test(member.id) && /^[\w.-]*$/.test(member.name) && /^https?:\/\/[\w.:[\]-]+$/.test(member.url);
  if (known && URL.canParse(member.url)) return;
  throw new SlipwayError(`${host} lists an invalid etcd member: ${JSON.stringify(member).slice(0, 200)}`, {
    code: 'MEMBERS_REFUSED',
    category: 'refused',
    where: { host },
    hint: 'etcdctl member list on the control plane shows all of them; remove an unmanaged member with etcdctl member remove.',
  });
}

/** Prints whether each member answers, as JSON. */
export const MEMBER_HEALTH = `${ETCDCTL} --dial-timeout=2s --command-timeout=4s endpoint health --cluster -w json 2>/dev/null || :`;

const healthSchema = z.array(z.object({ endpoint: z.url(), health: z.boolean(), error: z.string().optional() }));

/**
 * Names of the members that answer, by what the control plane printed that told of them. `despiteAlarms`: also those of an etcd that has an alarm, such as NOSPACE;
 * etcdctl asks for alarms only when a member has answered with a quorum behind it.
 */
export function healthyMembers({ by, members }: KnownMembers, printed: string, { despiteAlarms = false } = {}): Set<string> {
  const answers = printed.trim() === '' ? [] : readAnswer(by.name, printed, healthSchema);
  const address = (url: string): string => new URL(url).hostname;
  const counted = answers.filter(({ health, error = '' }) => health || (despiteAlarms && error.startsWith('Active Alarm(s):')));
  const healthy = new Set(counted.map(({ endpoint }) => address(endpoint)));
  return new Set(members.flatMap((member) => (healthy.has(address(member.peerUrl)) ? [member.name] : [])));
}
