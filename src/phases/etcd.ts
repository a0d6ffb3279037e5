import { sha256Of } from '../base/digest.ts';
import { SlipwayError } from '../base/errors.ts';
import { list, several } from '../base/words.ts';
import { bootstrapEnvironment, DATA, etcd as component, HAS_SERVED } from '../components/etcd.ts';
import { KILL_API_SERVER } from '../components/kube-apiserver.ts';
import { etcdMembers, isEtcdMember } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { wantedDigest } from '../engine/plan.ts';
import { deleting, stepId, waiting, type Desired, type FileAction, type StepId } from '../engine/step.ts';
import { plannedHosts, stateOf, wasRead, type Context } from './context/context.ts';
import { install, type Installation } from './steps/install.ts';
import { etcdFileLosses } from '../view/etcd-losses.ts';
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
import { allowListStep, promotedStep, unitStep } from './steps/step-ids.ts';
import { addLearner, promoteLearner, updatePeerUrl } from './tasks/etcd-members.ts';

const ENVIRONMENT = '/etc/etcd/bootstrap.env';

export const etcd: Phase<Context> = {
  id: 'etcd',
  title: 'etcd',
  summary:
    'Starts all etcd members of a new cluster together, and restarts running members one at a time; adds later ones one at a time, as learners that are promoted when they have caught up.',
  plan(context) {
    const installations = install(context, component).map(isNotBootstrapped(context) ? asBootstrapHost(context) : (same) => same);
    refuseSplitEtcd(context);
    const known = knownMembers(context);
    refuseLostData(context, known);
    refuseLostFiles(context, known);
    if (!known) {
      refuseUnknown(context);
      refuseSecondBootstrap(context);
      refuseBootstrapUnderNodes(context);
    }
    const moved = movedSoleMember(context, known);
    const joining = known ? installations.filter(({ host }) => host !== moved && !isMember(context, known.members, host)) : [];
    return [
      ...installations.filter((installation) => !joining.includes(installation)).flatMap(rolledOut(context)),
      ...(moved ? [updateAddress(moved)] : []),
      ...(known ? joinOneByOne(context, known, { joining: learnerFirst(joining, known), moved }) : []),
    ];
  },
};

/** Whether no member has ever started. */
export const isNotBootstrapped = (context: Context): boolean =>
  etcdMembers(context.cluster).every((host) => wasRead(context, host) && !hasData(context, host));

/** Rewrites the bootstrap member list, which a failed installation may have written from a cluster file that has since been corrected. */
function asBootstrapHost(context: Context): (installation: Installation) => Installation {
  const environment = initialEnvironment(context);
  // Record the digest that later plans expect. Otherwise, losing the file would look like a cluster file change instead of drift.
  const rewritten = (step: Desired): Desired =>
    isEnvironment(step) ? { ...bootstrapped(step, environment), wanted: wantedDigest(step) } : step;
  return (installation) => ({ ...installation, inputs: installation.inputs.map(rewritten) });
}

/** The only etcd member, if its host's address has changed. A member keeps its advertised peer URL whatever flags it starts with. */
function movedSoleMember(context: Context, known: KnownMembers | undefined): Host | undefined {
  const [host, ...others] = etcdMembers(context.cluster).filter((one) => hasData(context, one));
  if (host === undefined || others.length > 0 || !plannedHosts(context).includes(host)) return undefined;
  if (known && (known.members.length > 1 || known.members[0]!.name !== host.name)) return undefined;
  // etcd does not respond if its old address is gone, so fall back to its flags.
  const was = known ? known.members[0]!.peerUrl : runningOn(context, host.name).flags['initial-advertise-peer-urls'];
  return was === undefined || was === peerUrl(host) ? undefined : host;
}

const addressStep = (host: Host): StepId => stepId(host.name, 'etcd', 'address');

const updateAddress = (host: Host): Desired => ({
  id: addressStep(host),
  host: host.name,
  summary: `update the address of ${host.name} in etcd`,
  action: updatePeerUrl.action({ peerUrl: peerUrl(host) }),
  lane: 'api',
  needs: [unitStep(host, component)],
});

/** A learner that an earlier run added goes first, because etcd accepts no other until it is promoted. */
function learnerFirst(joining: readonly Installation[], { members }: KnownMembers): Installation[] {
  const learns = ({ host }: Installation): boolean => members.some((member) => member.learner && member.peerUrl === peerUrl(host));
  return [...joining.filter(learns), ...joining.filter((one) => !learns(one))];
}

/** Adds members one at a time, because etcd allows only one learner. */
function joinOneByOne(
  context: Context,
  { by, members }: KnownMembers,
  { joining, moved }: { joining: readonly Installation[]; moved: Host | undefined },
): Desired[] {
  const hosts = joining.map(({ host }) => host);
  // Exclude the old entries of the joining hosts: a member that lost its disk rejoins as a new member.
  let expected = members
    .filter((member) => !hosts.some((host) => peerUrl(host) === member.peerUrl))
    .map((member) => (moved ? { ...member, peerUrl: peerUrl(moved) } : member));
  const bytes = Math.max(0, ...etcdMembers(context.cluster).map((host) => dataSize(context, host)));
  let before: StepId[] = moved ? [addressStep(moved)] : [];
  return joining.flatMap(({ host, inputs, start }) => {
    const listed = members.find((one) => one.peerUrl === peerUrl(host));
    const outdated = (hasData(context, host) || hasLostData(context, host)) && listed === undefined;
    const fresh = outdated || !hasData(context, host);
    expected = [...expected, { id: '', name: host.name, peerUrl: peerUrl(host), started: false, learner: true }];
    const environment = environmentOf(context, { members: expected, state: 'existing' });
    const member = { name: host.name, peerUrl: peerUrl(host) };
    const lost = lostMember(context, host, members);
    const add: Desired = {
      id: stepId(by.name, 'etcd', `add-${host.name}`),
      host: by.name,
      summary: `add ${host.name} to etcd as a learner`,
      action: addLearner.action({ ...member, ...(lost && { replaces: lost.id }) }),
      drift: false,
      needs: outdated ? [...before, forgetStep(host)] : before,
      after: etcdMembers(context.cluster).map(allowListStep),
    };
    const promote: Desired = {
      id: promotedStep(by, host),
      host: by.name,
      summary: `promote ${host.name} when it has caught up`,
      action: promoteLearner.action({ ...member, timeout: Math.max(180, context.cluster.rollout.timeoutSeconds) + secondsForData(bytes) }),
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
 * Deletes the data of a removed member: the other members reject it permanently, and a new member cannot use it. The local API server has
 * that data cached and would become ready before its watches notice, so it is killed and systemd restarts it. Without etcd it would not
 * shut down in time, and it has no state to lose.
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

/** If the step writes a member's bootstrap environment, replaces its content with `environment`. Other steps are returned unchanged. */
function bootstrapped(step: Desired, environment: string): Desired {
  if (!isEnvironment(step)) return step;
  const { once: _, ...action } = step.action;
  return { ...step, action: { ...action, content: { text: environment } } };
}

function isMember(context: Context, members: readonly Member[], host: Host): boolean {
  const listed = members.find((member) => member.peerUrl === peerUrl(host));
  // A member that has not started yet may belong to a cluster that is still being bootstrapped.
  return listed !== undefined && !listed.learner && (!listed.started || hasData(context, host));
}

const isOut = (known: KnownMembers | undefined, host: Host): boolean =>
  known !== undefined && !known.members.some((member) => member.peerUrl === peerUrl(host));

/** Refuses to plan for a member whose files were deleted, since it would not survive a restart. Throws ETCD_FILES_DELETED (refused). */
function refuseLostFiles(context: Context, known: KnownMembers | undefined): void {
  const members = etcdMembers(context.cluster).filter((host) => !isOut(known, host));
  const loss = etcdFileLosses(context, members).find(({ host }) => plannedHosts(context).includes(host));
  if (loss === undefined) return;
  throw new SlipwayError(loss.message, {
    code: 'ETCD_FILES_DELETED',
    category: 'refused',
    where: { host: loss.host.name },
    hint: loss.hint,
  });
}

/**
 * Refuses to touch a member whose data is missing: its disk may just be unmounted, with its votes still on it. A member that was removed
 * from etcd may start fresh. Throws ETCD_DATA_GONE (refused).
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

/** Refuses to add members while etcd cannot list the current ones, because the new host would bootstrap a separate cluster. */
function refuseUnknown(context: Context): void {
  const withData = etcdMembers(context.cluster).filter((host) => hasData(context, host));
  const initialDigest = sha256Of(initialEnvironment(context));
  const grown = withData.some((host) => stateOf(context, host).files[ENVIRONMENT]?.sha256 !== initialDigest);
  const joiningHosts = joiningHostsOf(context);
  if (!grown || joiningHosts.length === 0) return;
  throw new SlipwayError(
    `${joiningHosts.map(({ name }) => name).join(', ')} cannot be added to etcd, which does not answer on any control plane`,
    {
      code: 'ETCD_SILENT',
      category: 'refused',
      where: { host: joiningHosts[0]!.name },
      hint:
        `slipway status and slipway verify show what is wrong with it; bring its members up first: slipway repair --limit ${withData.map(({ name }) => name).join(',')}; ` +
        'and remove lost hosts: slipway remove HOST --dead',
    },
  );
}

/**
 * Refuses if most members of an existing cluster were reinstalled, because they would form an empty cluster. Throws ETCD_SILENT (refused).
 */
function refuseSecondBootstrap(context: Context): void {
  const members = etcdMembers(context.cluster);
  const joiningHosts = joiningHostsOf(context);
  if (joiningHosts.length === 0) return;
  const unread = members.filter((host) => !wasRead(context, host));
  const kept = members.filter((host) => hasData(context, host));
  const [served] = kept.filter((host) => stateOf(context, host).files[HAS_SERVED] !== undefined);
  const survivor = served ?? (nodesThatHadApi(context).length > 0 ? unread[0] : undefined);
  if (survivor === undefined || kept.length + unread.length >= quorumOf(members.length)) return;
  throw new SlipwayError(`etcd data was lost on ${list(joiningHosts.map(({ name }) => name))}: too few members are left`, {
    code: 'ETCD_SILENT',
    category: 'refused',
    where: { host: joiningHosts[0]!.name },
    hint: `recover from a surviving member: slipway restore --from-member ${survivor.name}; or restore a backup`,
  });
}

/**
 * Refuses if all members were reinstalled, because kubelets terminate every pod that the API does not know. Throws ETCD_DATA_GONE
 * (refused).
 */
function refuseBootstrapUnderNodes(context: Context): void {
  const [joiningHost] = joiningHostsOf(context);
  const nodes = nodesThatHadApi(context);
  if (joiningHost === undefined || nodes.length === 0 || !isNotBootstrapped(context)) return;
  const members = list(etcdMembers(context.cluster).map(({ name }) => name));
  throw new SlipwayError(`no etcd data is left on ${members}: an empty cluster would terminate all pods on ${several(nodes)}`, {
    code: 'ETCD_DATA_GONE',
    category: 'refused',
    where: { host: joiningHost.name },
    hint: 'slipway restore FILE restores the cluster from a backup, and pods keep running. To start with an empty one: slipway reset, then slipway apply',
  });
}

const joiningHostsOf = (context: Context): Host[] => plannedHosts(context).filter((host) => isEtcdMember(host) && !hasData(context, host));

const initialEnvironment = (context: Context): string =>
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
