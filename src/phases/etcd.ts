import { sha256Of } from '../base/digest.ts';
import { SlipwayError } from '../base/errors.ts';
import { quote, sh } from '../base/quote.ts';
import { list, several } from '../base/words.ts';
import { bootstrapEnvironment, DATA, etcd as component, ETCDCTL, etcdctlAt, HAS_SERVED, LOCAL_ETCDCTL } from '../components/etcd.ts';
import { KILL_API_SERVER } from '../components/kube-apiserver.ts';
import { etcdMembers, isEtcdMember } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { wantedDigest } from '../engine/plan.ts';
import { deleting, stepId, waiting, type Desired, type FileAction, type ScriptAction, type StepId } from '../engine/step.ts';
import { plannedHosts, stateOf, wasRead, type Context } from './context/context.ts';
import { install, type Installation } from './steps/install.ts';
import { untilDone } from './steps/manifests.ts';
import { lossesOf } from '../view/etcd-losses.ts';
import {
  dataSize,
  hasData,
  hasLostData,
  knownMembers,
  lostMember,
  peerUrl,
  quorumOf,
  refuseSplitEtcd,
  secondsForData,
  type KnownMembers,
  type Member,
} from '../view/members.ts';
import { nodesThatHadApi } from './context/known-nodes.ts';
import { rolledOut } from './rollout/index.ts';
import { runningOn } from '../view/running.ts';
import { admissionStep, promotedStep, unitStep } from './steps/step-ids.ts';

const ENVIRONMENT = '/etc/etcd/bootstrap.env';

export const etcd: Phase<Context> = {
  id: 'etcd',
  title: 'etcd',
  summary:
    'Starts all etcd members of a new cluster together, and restarts running members one at a time; adds later ones one at a time, as learners that are promoted when they have caught up.',
  plan(context) {
    const installations = install(context, component).map(isUnfounded(context) ? asFounder(context) : (same) => same);
    refuseSplitEtcd(context);
    const known = knownMembers(context);
    refuseLostData(context, known);
    refuseLostFiles(context, known);
    if (!known) {
      refuseUnknown(context);
      refuseFoundingAgain(context);
      refuseFoundingUnderNodes(context);
    }
    const moved = movedAlone(context, known);
    const joining = known ? installations.filter(({ host }) => host !== moved && !isMember(context, known.members, host)) : [];
    return [
      ...installations.filter((installation) => !joining.includes(installation)).flatMap(rolledOut(context)),
      ...(moved ? [tellAddress(moved)] : []),
      ...(known ? joinInTurn(context, known, { joining: learnerFirst(joining, known), moved }) : []),
    ];
  },
};

/** Whether no member has ever started. */
const isUnfounded = (context: Context): boolean =>
  etcdMembers(context.cluster).every((host) => wasRead(context, host) && !hasData(context, host));

/** An installation that failed may have left the members of a cluster file that was corrected since. */
function asFounder(context: Context): (installation: Installation) => Installation {
  const environment = foundingEnvironment(context);
  // Recorded as it is wanted from then on: otherwise its loss would be a wish of the cluster file, and no drift.
  const anew = (step: Desired): Desired =>
    isEnvironment(step) ? { ...bootstrapped(step, environment), wanted: wantedDigest(step) } : step;
  return (installation) => ({ ...installation, inputs: installation.inputs.map(anew) });
}

/** The only member, when its host has another address than it had. It keeps what others were told of it, whatever it is started with. */
function movedAlone(context: Context, known: KnownMembers | undefined): Host | undefined {
  const [host, ...others] = etcdMembers(context.cluster).filter((one) => hasData(context, one));
  if (host === undefined || others.length > 0 || !plannedHosts(context).includes(host)) return undefined;
  if (known && (known.members.length > 1 || known.members[0]!.name !== host.name)) return undefined;
  // It does not answer where its old address is gone.
  const was = known ? known.members[0]!.peerUrl : runningOn(context, host.name).flags['initial-advertise-peer-urls'];
  return was === undefined || was === peerUrl(host) ? undefined : host;
}

const addressStep = (host: Host): StepId => stepId(host.name, 'etcd', 'address');

const tellAddress = (host: Host): Desired => ({
  id: addressStep(host),
  host: host.name,
  summary: `update the address of ${host.name} in etcd`,
  action: {
    kind: 'script',
    script: `s_tell() {
  s_list=$(${LOCAL_ETCDCTL} --command-timeout=10s member list -w simple) || { echo "$s_list"; return 1; }
  case $s_list in *${quote(`, ${peerUrl(host)},`)}*) return 0 ;; esac
  ${LOCAL_ETCDCTL} --command-timeout=10s member update "\${s_list%%,*}" ${sh`--peer-urls=${peerUrl(host)}`}
}
${untilDone('s_tell', 180)}`,
  },
  lane: 'api',
  needs: [unitStep(host, component)],
});

/** Until one that an earlier run has added is promoted, etcd takes no other. */
function learnerFirst(joining: readonly Installation[], { members }: KnownMembers): Installation[] {
  const learns = ({ host }: Installation): boolean => members.some((member) => member.learner && member.peerUrl === peerUrl(host));
  return [...joining.filter(learns), ...joining.filter((one) => !learns(one))];
}

/** One new member after the other: etcd takes one learner at a time. */
function joinInTurn(
  context: Context,
  { by, members }: KnownMembers,
  { joining, moved }: { joining: readonly Installation[]; moved: Host | undefined },
): Desired[] {
  const hosts = joining.map(({ host }) => host);
  // What an earlier member lost with its disk is no member any more when it comes back.
  let expected = members
    .filter((member) => !hosts.some((host) => peerUrl(host) === member.peerUrl))
    .map((member) => (moved ? { ...member, peerUrl: peerUrl(moved) } : member));
  const bytes = Math.max(0, ...etcdMembers(context.cluster).map((host) => dataSize(context, host)));
  let before: StepId[] = moved ? [addressStep(moved)] : [];
  return joining.flatMap(({ host, inputs, start }) => {
    const listed = members.find((member) => member.peerUrl === peerUrl(host));
    const outdated = (hasData(context, host) || hasLostData(context, host)) && listed === undefined;
    const fresh = outdated || !hasData(context, host);
    expected = [...expected, { id: '', name: host.name, peerUrl: peerUrl(host), started: false, learner: true }];
    const environment = environmentOf(context, { members: expected, state: 'existing' });
    const add: Desired = {
      id: stepId(by.name, 'etcd', `add-${host.name}`),
      host: by.name,
      summary: `add ${host.name} to etcd as a learner`,
      action: { kind: 'script', script: addLearner(host, lostMember(context, host, members)) },
      drift: false,
      needs: outdated ? [...before, forgetStep(host)] : before,
      after: etcdMembers(context.cluster).map(admissionStep),
    };
    const promote: Desired = {
      id: promotedStep(by, host),
      host: by.name,
      summary: `promote ${host.name} when it has caught up`,
      action: promoteLearner(host, Math.max(180, context.cluster.rollout.timeoutSeconds) + secondsForData(bytes)),
      drift: false,
      needs: [unitStep(host, component)],
    };
    before = [promote.id];
    const own = fresh ? inputs.map((step) => bootstrapped(step, environment)) : inputs;
    const begin = waiting(start!, { needs: [add.id] });
    return [
      ...(outdated ? [forgetMembership(host)] : []),
      add,
      ...own,
      outdated ? { ...begin, triggeredBy: [...(begin.triggeredBy ?? []), forgetStep(host)] } : begin,
      promote,
    ];
  });
}

const forgetStep = (host: Host): StepId => stepId(host.name, 'etcd', 'forget');

/**
 * The others refuse a member that they have removed, for ever; its data are of no use to a new one. The API server beside it has them in its caches, and would be ready
 * again before its watches have found out: systemd starts another. Without etcd it does not end in time by itself, and has nothing to lose.
 */
const forgetMembership = (host: Host): Desired => ({
  id: forgetStep(host),
  host: host.name,
  summary: 'delete its etcd data: the member was removed from etcd',
  ...deleting([{ what: 'the etcd data of a removed member', host: host.name }]),
  action: {
    kind: 'script',
    script: `systemctl stop etcd.service
${KILL_API_SERVER}
rm -rf ${DATA}/member ${HAS_SERVED}`,
  },
  drift: false,
});

const isEnvironment = (step: Desired): step is Desired & { action: FileAction } =>
  step.action.kind === 'file' && step.action.path === ENVIRONMENT;

/** The same step; where it writes what a member starts from for the first time, with the members that it will find. */
function bootstrapped(step: Desired, environment: string): Desired {
  if (!isEnvironment(step)) return step;
  const { once: _, ...action } = step.action;
  return { ...step, action: { ...action, content: { text: environment } } };
}

function isMember(context: Context, members: readonly Member[], host: Host): boolean {
  const listed = members.find((member) => member.peerUrl === peerUrl(host));
  // A member that did not start yet may be one of a cluster that is only just being made.
  return listed !== undefined && !listed.learner && (!listed.started || hasData(context, host));
}

const isOut = (known: KnownMembers | undefined, host: Host): boolean =>
  known !== undefined && !known.members.some((member) => member.peerUrl === peerUrl(host));

/** Any restart of such a member would be its end. Throws ETCD_FILES_DELETED (refused). */
function refuseLostFiles(context: Context, known: KnownMembers | undefined): void {
  const members = etcdMembers(context.cluster).filter((host) => !isOut(known, host));
  const loss = lossesOf(context, members).find(({ host }) => plannedHosts(context).includes(host));
  if (loss === undefined) return;
  throw new SlipwayError(loss.message, {
    code: 'ETCD_FILES_DELETED',
    category: 'refused',
    where: { host: loss.host.name },
    hint: loss.hint,
  });
}

/**
 * Where only the disk is not mounted, nothing is to be done to its member: what it has voted for is there. One that was taken out of etcd may begin anew.
 * Throws ETCD_DATA_GONE (refused).
 */
function refuseLostData(context: Context, known: KnownMembers | undefined): void {
  const lost = plannedHosts(context).find((host) => isEtcdMember(host) && hasLostData(context, host) && !isOut(known, host));
  if (lost === undefined) return;
  throw new SlipwayError(`${DATA} on ${lost.name} has lost its etcd data`, {
    code: 'ETCD_DATA_GONE',
    category: 'refused',
    where: { host: lost.name },
    hint:
      `if its disk is not mounted, mount it: etcd then starts automatically, or with slipway repair. If the data is permanently lost: slipway remove ${lost.name} --dead, add it to ` +
      `the cluster file again, then slipway join ${lost.name}; where no other member is left, slipway restore --snapshot, or restore a backup`,
  });
}

/** Members that etcd cannot tell us are added to nothing: the newcomer would found a cluster of its own. */
function refuseUnknown(context: Context): void {
  const founded = etcdMembers(context.cluster).filter((host) => hasData(context, host));
  const founding = sha256Of(foundingEnvironment(context));
  const grown = founded.some((host) => stateOf(context, host).files[ENVIRONMENT]?.sha256 !== founding);
  const newcomers = newcomersOf(context);
  if (!grown || newcomers.length === 0) return;
  throw new SlipwayError(
    `${newcomers.map(({ name }) => name).join(', ')} cannot be added to etcd, which does not answer on any control plane`,
    {
      code: 'ETCD_SILENT',
      category: 'refused',
      where: { host: newcomers[0]!.name },
      hint:
        `slipway status and slipway verify show what is wrong with it; bring its members up first: slipway repair --limit ${founded.map(({ name }) => name).join(',')}; ` +
        'and remove lost hosts: slipway remove HOST --dead',
    },
  );
}

/** Most members of a cluster that has lived were installed anew: among themselves they would be an empty one. Throws ETCD_SILENT (refused). */
function refuseFoundingAgain(context: Context): void {
  const members = etcdMembers(context.cluster);
  const newcomers = newcomersOf(context);
  if (newcomers.length === 0) return;
  const unread = members.filter((host) => !wasRead(context, host));
  const kept = members.filter((host) => hasData(context, host));
  const [served] = kept.filter((host) => stateOf(context, host).files[HAS_SERVED] !== undefined);
  const survivor = served ?? (nodesThatHadApi(context).length > 0 ? unread[0] : undefined);
  if (survivor === undefined || kept.length + unread.length >= quorumOf(members.length)) return;
  throw new SlipwayError(`etcd data was lost on ${list(newcomers.map(({ name }) => name))}: too few members are left`, {
    code: 'ETCD_SILENT',
    category: 'refused',
    where: { host: newcomers[0]!.name },
    hint: `recover from a surviving member: slipway restore --from-member ${survivor.name}; or restore a backup`,
  });
}

/** All members were installed anew. Kubelets end every pod that their API does not know. Throws ETCD_DATA_GONE (refused). */
function refuseFoundingUnderNodes(context: Context): void {
  const [newcomer] = newcomersOf(context);
  const nodes = nodesThatHadApi(context);
  if (newcomer === undefined || nodes.length === 0 || !isUnfounded(context)) return;
  const members = list(etcdMembers(context.cluster).map(({ name }) => name));
  throw new SlipwayError(`no etcd data is left on ${members}: an empty cluster would terminate all pods on ${several(nodes)}`, {
    code: 'ETCD_DATA_GONE',
    category: 'refused',
    where: { host: newcomer.name },
    hint: 'slipway restore FILE restores the cluster from a backup, and pods keep running. To start with an empty one: slipway reset, then slipway apply',
  });
}

const newcomersOf = (context: Context): Host[] => plannedHosts(context).filter((host) => isEtcdMember(host) && !hasData(context, host));

const foundingEnvironment = (context: Context): string =>
  environmentOf(context, {
    members: etcdMembers(context.cluster).map((host) => ({ name: host.name, peerUrl: peerUrl(host) })),
    state: 'new',
  });

function environmentOf(
  context: Context,
  { members, state }: { members: readonly Pick<Member, 'name' | 'peerUrl'>[]; state: 'new' | 'existing' },
): string {
  return context.render(
    'etcd/bootstrap.env.hbs',
    bootstrapEnvironment(context.cluster, { state, members: members.map(({ name, peerUrl: url }) => ({ name, url })) }),
  );
}

/** The line of a member in what `etcdctl member list` prints: id, status, name, peer URL, client URL, learner. */
const line = (host: Host): string => `${ETCDCTL} --command-timeout=10s member list -w simple | grep -F ${quote(`, ${peerUrl(host)},`)}`;

/** @see https://etcd.io/docs/v3.6/learning/design-learner/ */
function addLearner(host: Host, lost: Member | undefined): string {
  const remove = lost === undefined ? '' : `${untilDone(`${ETCDCTL} --command-timeout=10s member remove ${quote(lost.id)}`, 60)}\n`;
  return `${remove}s_add() { ${line(host)} || ${ETCDCTL} --command-timeout=10s member add ${sh`${host.name} --learner --peer-urls=${peerUrl(host)}`}; }
${untilDone('s_add', 60)}`;
}

/**
 * Refused by etcd until the learner has all but the newest of its leader's log. The leader itself is asked: another member passes the request on without the
 * name in the client's certificate, which an etcd with users refuses (etcd, server/etcdserver/cluster_util.go, promoteMemberHTTP).
 */
function promoteLearner(host: Host, seconds: number): ScriptAction {
  const script = `s_promote() {
  s_line=$(${line(host)}) || { echo ${quote(`${host.name} is no member`)}; return 1; }
  case $s_line in *', false') return 0 ;; esac
  s_leader=$(${ETCDCTL} --dial-timeout=2s --command-timeout=4s endpoint status --cluster -w simple | awk -F', ' '$9 == "true" { print $1; exit }')
  [ -n "$s_leader" ] || { echo 'none of the reachable etcd members is the leader'; return 1; }
  ${etcdctlAt('"$s_leader"')} --command-timeout=10s member promote "\${s_line%%,*}"
}
${untilDone('s_promote', seconds)}`;
  return { kind: 'script', script, timeoutSeconds: seconds };
}
