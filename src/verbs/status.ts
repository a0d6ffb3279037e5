import { supportEnds } from '../artifacts/catalogue.ts';
import { API_VERSION } from '../base/api-version.ts';
import type { SlipwayError } from '../base/errors.ts';
import { groupBy } from '../base/group.ts';
import { DAY } from '../base/time.ts';
import { count } from '../base/words.ts';
import { admission } from '../checks/verify/admission.ts';
import { hasOffHostDestination } from '../checks/verify/backup.ts';
import { certificates, firstEnds } from '../checks/verify/certificates.ts';
import { NO_QUORUM } from '../checks/verify/etcd.ts';
import { judgeSysctls } from '../checks/verify/forwarding.ts';
import type { Answer } from '../checks/verify/index.ts';
import { onceEach } from '../checks/verify/verify.ts';
import { asFarAsKnown, declarations, packagesIn } from '../components/declare.ts';
import { isNode } from '../components/topology.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import type { Gathered } from '../engine/pipeline.ts';
import { isPresent } from '../engine/state.ts';
import type { Context } from '../phases/context/context.ts';
import { knownName, nodeOf } from '../phases/context/known-nodes.ts';
import { keepingSettings } from '../phases/context/keeping.ts';
import { backupsFrom } from '../view/backups.ts';
import { hasLostData } from '../view/members.ts';
import { registeredNodes, type Node } from '../view/nodes.ts';
import { runningOn, type Running } from '../view/running.ts';
import { localSnapshots } from '../view/snapshots.ts';
import { driftOf, nothingCompared, type Comparison } from './drift.ts';
import { versionHint } from './guards/changes.ts';
import { identityProblem } from './guards/identity.ts';
import { waysFrom, type Ways } from './guards/versions.ts';
import { warnOfStrays } from './guards/strays.ts';
import type { OpenCluster, Whom } from './open/cluster.ts';
import { debtOf, readDebts, type Debt } from './owed.ts';
import { certificateProblems, rotationProblems } from './pki-problems.ts';
import { planning } from './planning.ts';
import type { Problem } from './problem.ts';
import { lookAt } from './verify.ts';

export interface ClusterStatus {
  apiVersion: typeof API_VERSION;
  kind: 'Status';
  cluster: string;
  /** As the cluster file has it. */
  kubernetes: string;
  /** What runs, and where the cluster can go from there; `supportEnds`: when upstream ends its support, ISO 8601. */
  versions: Ways & { supportEnds: string | undefined; overrides?: Cluster['artifacts']['versions'] };
  /** When the hosts were read, ISO 8601 in UTC. */
  time: string;
  /** Nothing is wrong; there may be warnings. */
  ok: boolean;
  /** What is wrong with it, the cause before what follows from it; then what should be known. */
  problems: Problem[];
  hosts: HostStatus[];
  /** Where the cluster file has a schedule for them. */
  backups?: BackupStatus;
  /** The local etcd snapshots on the hosts that were read, newest first. */
  snapshots: { name: string; host: string; time: string; bytes: number }[];
  /** Whether scheduled backups go to a bucket or a network file system; undefined: not known. */
  offHostBackups?: boolean | undefined;
  problem?: { code: string; message: string; hint: string | undefined };
}

export type { Problem };

/** Times are ISO 8601. */
export interface BackupStatus {
  last?: { host: string; time: string; bytes: number; path: string };
  /** Begun after that, and not come to a good end. */
  failed?: { host: string; time: string; why: string };
}

export interface HostStatus {
  name: string;
  address: string;
  roles: readonly string[];
  /** The node's Ready condition as the API has it; `Unknown` also when no API server told; `absent` when it is not registered. */
  node: 'Ready' | 'NotReady' | 'Unknown' | 'absent';
  version: string | undefined;
  /** Of the daemons on the host, by name. */
  versions: Running['versions'];
  units: { name: string; active: string; enabled: boolean; restarts: number; why?: string }[];
  /** `9/9 active`. */
  summary: string;
  /** Days until the first certificate ends, in words. */
  certificates: string;
  firstCertificateEnds: string | undefined;
  /** Why the host could not be read: of its units and certificates nothing is known then. */
  error?: { code: string; message: string; hint?: string };
  /** It did not answer to a run that went on without it: since when (ISO 8601), which verb, and why. */
  owed?: Debt;
}

export interface ClusterState {
  /** All of it as one document. */
  report: ClusterStatus;
  /** Why these may be the hosts of another cluster. */
  problem: SlipwayError | undefined;
  /** What somebody changed on the hosts, where it was asked for. */
  comparison: Comparison | undefined;
}

/** How the cluster is, as far as its hosts can be read; changes nothing. */
export async function status(open: OpenCluster, { drift }: { drift: boolean }): Promise<ClusterState> {
  const whom: Whom = { without: 'telling' };
  open.emit({ code: 'stage', stage: 'gather' });
  const found = await (drift ? planning(open, { whom }).gather() : open.gather(whom));
  const gathered = { ...found, context: keepingSettings(found.context) };
  const problem = identityProblem(gathered.context, { directory: open.state.directory });
  // Without the cluster's own keys it is not known how its hosts were left, and repair is refused.
  const compare = (): Comparison => (problem ? nothingCompared(gathered.context) : driftOf(gathered));
  const comparison = drift ? compare() : undefined;
  warnOfStrays(gathered.context, open);
  const debts = await readDebts(open.state.directory);
  const read = everythingOf(
    gathered,
    open.cluster.hosts.map((host) => debtOf(debts, host)),
  );
  const answers = isInstalled(read) ? await lookAt(open, { context: gathered.context, problem }) : [];
  open.stop.throwIfAborted();
  const known = withHeldCertificates(read, answers);
  const problems = problemsOf(known, { context: gathered.context, problem, answers });
  const told = problem ? { problem: { code: problem.code, message: problem.message, hint: problem.hint } } : {};
  const offHostBackups = isInstalled(read) ? hasOffHostDestination(open.cluster, answers) : undefined;
  const ok = !problems.some(({ severity }) => severity === 'error');
  return { report: { ...known, offHostBackups, ok, problems, ...told, ...comparison }, problem, comparison };
}

const isInstalled = ({ hosts }: Pick<Known, 'hosts'>): boolean =>
  hosts.some(({ units }) => units.some(({ active }) => active !== 'not installed'));

/** What hosts have counts: the state directory knows what was issued, and nothing of what kubelets have renewed. */
function withHeldCertificates(known: Known, answers: readonly Answer[]): Known {
  const answer = answers.find(({ id }) => id === certificates.id);
  const ends = answer && firstEnds(answer);
  const hosts = known.hosts.map((host) => {
    const first = ends?.get(host.name);
    return first === undefined ? host : { ...host, ...certificateStatus(first, Date.parse(known.time)) };
  });
  return { ...known, hosts };
}

/** What the daemons say of themselves, and what else is known to be wrong. */
function problemsOf(
  known: Known,
  { context, problem, answers }: { context: Context; problem: SlipwayError | undefined; answers: readonly Answer[] },
): Problem[] {
  const { hosts, versions } = known;
  const silent = hosts.flatMap(({ name, error }): Problem[] =>
    error === undefined
      ? []
      : [{ severity: 'error', hosts: [name], what: error.message, ...(error.hint === undefined ? {} : { next: error.hint }) }],
  );
  if (!isInstalled(known)) return [...silent, { severity: 'error', hosts: [], what: 'nothing is installed yet', next: 'slipway apply' }];
  const { expired, expiring } = certificateProblems(answers.filter(({ id }) => id === certificates.id).flatMap(problemsIn));
  const found = [...answers.filter(({ id }) => id !== certificates.id).flatMap(problemsIn), ...expired, ...expiring];
  const blocking = answers.flatMap(({ id, findings = [] }) => (id === admission.id ? findings.map(({ what }) => what) : []));
  // With the keys of another cluster nothing is to be renewed or restored.
  const causes = [
    ...found.filter(({ what }) => what === problem?.message),
    ...expired,
    ...found.filter(({ what }) => what === NO_QUORUM || blocking.includes(what)),
  ];
  const warned = (where: string[], what: string, next: string): Problem => ({ severity: 'warning', hosts: where, what, next });
  const owed = hosts.filter((host) => host.owed !== undefined);
  const newest = versions.running.at(-1);
  const wayOut = versionHint(context);
  const isTold = wayOut !== undefined && found.some(({ next }) => next === wayOut);
  return [
    ...causes,
    ...found.filter((one) => one.severity === 'error' && !causes.includes(one)),
    ...notForwarding(known, context),
    ...unknownIn(answers),
    ...found.filter(({ severity }) => severity === 'warning'),
    ...rotationProblems(context),
    ...lostPackages(known, context),
    ...(versions.running.length > 1 && !isTold
      ? [warned([], `it is between the versions ${versions.running.join(' and ')}`, `slipway upgrade --to ${newest!}`)]
      : []),
    ...(owed.length > 0
      ? [
          warned(
            owed.map(({ name }) => name),
            'not as the cluster file says',
            newest !== undefined && owed.some((host) => host.owed!.verb === 'slipway upgrade')
              ? `slipway upgrade --to ${newest}`
              : 'slipway apply',
          ),
        ]
      : []),
  ];
}

const installedHosts = ({ hosts }: Known, { cluster }: Context): Host[] =>
  cluster.hosts.filter((_, i) => isInstalled({ hosts: [hosts[i]!] }));

/** Such a node stays Ready, and all its daemons say that they are well. */
function notForwarding(known: Known, context: Context): Problem[] {
  const nodes = installedHosts(known, context).filter(isNode);
  return problemsIn({ findings: onceEach(nodes.flatMap(({ name }) => judgeSysctls(name, context.states[name]!.sysctls))) });
}

/** A package that was on a host before us may go with what it came for, as by apt autoremove. */
function lostPackages(known: Known, context: Context): Problem[] {
  const lost = installedHosts(known, context).flatMap((host) =>
    packagesIn(declarations(asFarAsKnown(context), host))
      .flatMap(({ provides }) => provides)
      .filter((command) => !context.states[host.name]!.commands.includes(command))
      .map((command) => ({ host: host.name, command })),
  );
  return [...groupBy(lost, ({ command }) => command)].map(([command, where]) => ({
    severity: 'warning',
    hosts: where.map(({ host }) => host),
    what: `${command} is not installed`,
    next: 'slipway apply',
  }));
}

const problemsIn = ({ findings = [] }: Pick<Answer, 'findings'>): Problem[] =>
  findings.map(({ ok, hosts, what, hint }) => ({
    severity: ok === 'fail' ? 'error' : 'warning',
    hosts: [...hosts],
    what,
    ...(hint === undefined ? {} : { next: hint }),
  }));

/** What could not be looked at has not passed; where something else fails, that is the cause. */
function unknownIn(answers: readonly Answer[]): Problem[] {
  if (answers.some(({ ok }) => ok === 'fail')) return [];
  return answers
    .filter(({ ok }) => ok === 'untried')
    .map(({ id, message }) => ({ severity: 'error', hosts: [], what: `the check ${id} was ${message}`, next: 'slipway verify' }));
}

/** What was read, without what is wrong with it. */
type Known = Omit<ClusterStatus, 'ok' | 'problems'>;

/** What a gathering tells of a cluster, without another question to any host; beside it what the hosts are owed, in the order of the file. */
export function everythingOf({ context }: Gathered<Context>, debts: readonly (Debt | undefined)[] = []): Known {
  const { cluster, unread = [], versions, now } = context;
  const ways = waysFrom(context);
  const nodes = registeredNodes(context);
  return {
    apiVersion: API_VERSION,
    kind: 'Status',
    cluster: cluster.name,
    kubernetes: versions.kubernetes,
    versions: { ...ways, supportEnds: supportEnds(ways.running[0] ?? versions.kubernetes), overrides: cluster.artifacts.versions },
    time: new Date(now).toISOString(),
    ...(cluster.backup ? { backups: backupStatus(context) } : {}),
    snapshots: localSnapshots(context).map(({ name, host, time, bytes }) => ({ name, host, time: new Date(time).toISOString(), bytes })),
    hosts: cluster.hosts.map((host, i) => {
      const owed = debts[i];
      const error = unread.find((one) => one.host.name === host.name)?.error;
      const node = nodeOf(context, host);
      // A host that could not be asked for its name may be a node under one that nobody here knows.
      const told = nodes !== undefined && (error === undefined || knownName(context, host) !== undefined);
      return {
        name: host.name,
        address: host.address,
        roles: host.roles,
        node: told ? readiness(node) : ('Unknown' as const),
        version: node?.version,
        ...(error === undefined ? ownStatus(context, host) : notRead),
        ...(owed === undefined ? {} : { owed }),
        ...(error === undefined
          ? {}
          : { error: { code: error.code, message: error.message, ...(error.hint === undefined ? {} : { hint: error.hint }) } }),
      };
    }),
  };
}

function backupStatus(context: Context): BackupStatus {
  const { last, failures } = backupsFrom(context);
  const [failed] = failures;
  const timed = <T extends { time: number }>(one: T): Omit<T, 'time'> & { time: string } => ({
    ...one,
    time: new Date(one.time).toISOString(),
  });
  return { ...(last ? { last: timed(last) } : {}), ...(failed ? { failed: timed(failed) } : {}) };
}

type OwnStatus = Pick<HostStatus, 'versions' | 'units' | 'summary' | 'certificates' | 'firstCertificateEnds'>;

const notRead: OwnStatus = { versions: {}, units: [], summary: 'not read', certificates: '-', firstCertificateEnds: undefined };

function ownStatus(context: Context, host: Host): OwnStatus {
  const { states, inventory, now } = context;
  const declared = declarations(asFarAsKnown(context), host);
  const units = declared.flatMap(({ declaration: { unit } }) => {
    if (!unit) return [];
    const found = states[host.name]?.units[unit.name];
    return [
      {
        name: unit.name,
        active: isPresent(found) ? found!.active : 'not installed',
        enabled: found?.enabled ?? false,
        restarts: found?.restarts ?? 0,
        ...(unit.name === 'etcd.service' && hasLostData({ states }, host)
          ? { why: 'its data directory is empty: slipway apply shows what to do' }
          : {}),
      },
    ];
  });
  const ends = declared.flatMap(({ declaration: { certificates = [] } }) =>
    certificates.flatMap(({ name }) => inventory.certificates[`${host.name}/${name}`]?.notAfter ?? []),
  );
  return {
    versions: runningOn({ states }, host.name).versions,
    units,
    summary: `${units.filter(({ active }) => active === 'active').length}/${units.length} active`,
    ...certificateStatus(ends.length > 0 ? Math.min(...ends) : undefined, now),
  };
}

function certificateStatus(first: number | undefined, now: number): Pick<HostStatus, 'certificates' | 'firstCertificateEnds'> {
  if (first === undefined) return { certificates: 'none issued', firstCertificateEnds: undefined };
  return {
    certificates: first <= now ? 'expired' : `${count(Math.floor((first - now) / DAY), 'day')} left`,
    firstCertificateEnds: new Date(first).toISOString(),
  };
}

function readiness(node: Node | undefined): HostStatus['node'] {
  if (node === undefined) return 'absent';
  return node.ready === 'True' ? 'Ready' : node.ready === 'False' ? 'NotReady' : 'Unknown';
}
