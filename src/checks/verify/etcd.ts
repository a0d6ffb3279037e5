import * as z from 'zod';
import { count } from '../../base/words.ts';
import { ETCDCTL } from '../../components/etcd.ts';
import { etcdMembers, isControlPlane, isEtcdMember } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { readAnswer } from '../../kube/answer.ts';
import { etcdFileLosses } from '../../view/etcd-losses.ts';
import { peerUrl, detectEtcdSplit } from '../../view/members.ts';
import { asked, healthFindings, healthProbe } from './health.ts';
import { failing, list, verdict, warning, type CheckContext, type VerifyFinding, type VerifyCheck } from './verify.ts';

/** The share of the quota that triggers a warning. etcd rejects writes once the quota is used up. */
const FULL = 0.8;

/** The root cause of many other failures. */
export const NO_QUORUM = 'etcd has no quorum';

const membersSchema = z.object({
  members: z.array(z.object({ name: z.string().optional(), peerURLs: z.array(z.string()), isLearner: z.boolean().optional() })),
});
type Members = z.output<typeof membersSchema>['members'];

const statusesSchema = z.array(
  z.object({
    Endpoint: z.string(),
    Status: z.object({
      leader: z.coerce.string().optional(),
      dbSize: z.number(),
      dbSizeInUse: z.number().optional(),
      dbSizeQuota: z.number().optional(),
      errors: z.array(z.string()).optional(),
    }),
  }),
);
type Statuses = z.output<typeof statusesSchema>;

export const etcd: VerifyCheck = {
  id: 'etcd',
  title: 'etcd members are healthy and match the etcd hosts',
  covers: isEtcdMember,
  probe(host, context) {
    const own = healthProbe(context, { host, component: 'etcd' });
    if (!isControlPlane(host)) return own;
    // The members as its API server sees them, wherever they run.
    return `${own ?? ''}
echo '@members'; ${ETCDCTL} --command-timeout=5s member list -w json 2>/dev/null
echo '@status'; ${ETCDCTL} --command-timeout=5s endpoint status --cluster -w json 2>/dev/null`;
  },
  run(context) {
    const hosts = etcdMembers(context.cluster);
    const views = asked(context).flatMap((host) => {
      const [, members, status = ''] = /@members\n(\{.*\})\n@status\n?(.*)/.exec(context.seen(host)!) ?? [];
      if (members === undefined) return [];
      return [
        {
          host,
          members: readAnswer(host.name, withWholeIds(members), membersSchema).members,
          statuses: status.startsWith('[') ? readAnswer(host.name, withWholeIds(status), statusesSchema) : [],
        },
      ];
    });
    // If etcd has split, each side's member and leader findings would tell the operator to fix the other side.
    const split = detectEtcdSplit(views.map(({ host, members }) => ({ by: host, peerUrls: members.flatMap(({ peerURLs }) => peerURLs) })));
    // On the hosts that it covered, a run has already refused or replaced damaged data.
    const losses = etcdFileLosses(context, [...hosts, ...unreadMembers(context)]).filter(
      ({ host }) => context.statesAreCurrent || context.limit?.includes(host.name) === false,
    );
    const findings = [
      ...losses.map(({ host, message, hint }) => failing(host.name, message, { hint })),
      ...(views.length === 0 ? quorumFindings(context) : []),
      ...healthFindings(context, 'etcd', hosts),
      ...(split
        ? [failing([], split.message, { hint: split.hint })]
        : [...memberFindings(context, views), ...statusFindings(views[0]?.statuses ?? [])]),
    ];
    if (views.length === 0 && findings.length === 0)
      findings.push(warning([], 'no control plane returns the etcd member list', { hint: 'see the host and API server checks' }));
    const size = Math.max(0, ...(views[0]?.statuses ?? []).map(({ Status }) => Status.dbSize));
    return verdict(findings, {
      message: `${count(views[0]?.members.length ?? hosts.length, 'member')}, ${Math.ceil(size / 2 ** 20)} MiB`,
      data: { members: views[0]?.members.map(({ name }) => name), bytes: size },
    });
  },
};

const unreadMembers = ({ unread }: CheckContext): Host[] => unread.map(({ host }) => host).filter(isEtcdMember);

/** Quotes the 64-bit ids, which do not fit in a JavaScript number. */
const withWholeIds = (json: string): string => json.replace(/":(\d{15,})/g, '":"$1"');

/**
 * Without quorum etcd lists no members, but running ones report why they are unhealthy (etcd, server/etcdserver/api/etcdhttp/health.go).
 */
function quorumFindings(context: CheckContext): VerifyFinding[] {
  const saying = (words: RegExp): Host | undefined => etcdMembers(context.cluster).find((host) => words.test(context.seen(host) ?? ''));
  const left = saying(/RAFT NO LEADER/);
  if (left === undefined || saying(/^HTTP 200/)) return [];
  const hint = `bring members back until more than half of them run and reach each other on port 2380; only if they are lost permanently: slipway restore --from-member ${left.name}`;
  return [failing([], NO_QUORUM, { hint })];
}

function memberFindings(context: CheckContext, views: readonly { host: Host; members: Members }[]): VerifyFinding[] {
  const silent = unreadMembers(context);
  const known = [...etcdMembers(context.cluster), ...silent.filter(({ named }) => named)];
  const expected = known.map(({ name }) => name);
  const isOurs = (name: string): boolean => expected.includes(name) || context.leftOut.includes(name);
  const nameless = silent.filter(({ named }) => !named);
  return views
    .flatMap(({ host, members }) => {
      const names = members.map((member) => nameOf(member, known));
      const missing = expected.filter((name) => !names.includes(name));
      const strange = names.filter((name) => !isOurs(name));
      const learners = names.filter((name, i) => members[i]!.isLearner && isOurs(name));
      return [
        ...(missing.length > 0
          ? [
              failing([], `etcd on ${host.name} does not know ${list(missing)} as a member`, {
                hint: 'slipway apply adds a missing member',
              }),
            ]
          : []),
        // Each unread host without a known name may account for one unknown member.
        ...(strange.length > nameless.length
          ? [
              failing([], `etcd has the member ${list(strange)}, which is not an etcd host in the cluster file`, {
                hint: 'a lost member still counts toward quorum: add its host back to the cluster file, then run slipway remove HOST --dead',
              }),
            ]
          : []),
        ...(learners.length > 0
          ? [
              warning([], `${list(learners)} is a learner: it does not count for the quorum yet`, {
                hint: 'slipway apply resumes its promotion',
              }),
            ]
          : []),
      ];
    })
    .filter(({ what }, i, all) => all.findIndex((other) => other.what === what) === i);
}

/** A member has no name in etcd until it has started. Until then a learner is identified by its address. */
function nameOf({ name, peerURLs, isLearner }: Members[number], hosts: readonly Host[]): string {
  if (name) return name;
  const joining = hosts.find((host) => isLearner && host.privateAddress !== undefined && peerURLs.includes(peerUrl(host)));
  return joining?.name ?? `(not started, ${peerURLs.join(' ')})`;
}

function statusFindings(statuses: Statuses): VerifyFinding[] {
  const leaders = new Set(statuses.map(({ Status }) => Status.leader ?? '0'));
  const findings = statuses.flatMap(({ Endpoint, Status: { errors = [], dbSize, dbSizeInUse = 0, dbSizeQuota } }) => [
    ...(errors.length > 0
      ? [
          failing([], `etcd at ${Endpoint} says: ${errors.join(', ')}`, {
            hint: 'after NOSPACE: slipway repair frees space and re-enables writes',
          }),
        ]
      : []),
    ...(dbSizeQuota && dbSize / dbSizeQuota > FULL
      ? [
          warning([], `the database of etcd at ${Endpoint} has used ${Math.round((dbSize / dbSizeQuota) * 100)} % of its quota`, {
            hint:
              dbSizeInUse / dbSizeQuota > FULL
                ? 'that much is in use, and no defragmentation frees it: delete objects, or raise quota-backend-bytes in components.etcd.args'
                : 'etcdctl defrag --command-timeout=30m, one member at a time',
          }),
        ]
      : []),
  ]);
  if (leaders.has('0'))
    return [
      ...findings,
      failing([], 'etcd has no leader', { hint: 'more than half of the members must be up and reach each other on port 2380' }),
    ];
  if (leaders.size > 1)
    return [...findings, failing([], 'the etcd members do not agree on their leader', { hint: 'check their logs: journalctl -u etcd' })];
  return findings;
}
