import type { AddonHealth } from '../addons/health.ts';
import { supportEnds } from '../artifacts/catalog.ts';
import { API_VERSION } from '../base/api-version.ts';
import type { SlipwayError } from '../base/errors.ts';
import { groupBy } from '../base/group.ts';
import { DAY } from '../base/time.ts';
import { count } from '../base/words.ts';
import { addonsInStatus } from '../checks/verify/addons.ts';
import { admission } from '../checks/verify/admission.ts';
import { hasOffHostDestination } from '../checks/verify/backup.ts';
import { certificates, earliestExpiries } from '../checks/verify/certificates.ts';
import { NO_QUORUM } from '../checks/verify/etcd.ts';
import { sysctlFindings } from '../checks/verify/forwarding.ts';
import type { Answer } from '../checks/verify/index.ts';
import { mergeFindings } from '../checks/verify/verify.ts';
import { withKnownHosts, declarations, packagesIn } from '../components/declare.ts';
import { isNode } from '../components/topology.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import type { Gathered } from '../engine/pipeline.ts';
import { isPresent } from '../engine/state.ts';
import type { Context } from '../phases/context/context.ts';
import { knownName, nodeOf } from '../phases/context/known-nodes.ts';
import { withInstalledSettings } from '../phases/context/as-installed.ts';
import { backupsFrom } from '../view/backups.ts';
import { hasLostData } from '../view/members.ts';
import { registeredNodes, type Node } from '../view/nodes.ts';
import { runningOn, type Running } from '../view/running.ts';
import { localSnapshots } from '../view/snapshots.ts';
import { addonProblems, addonsForStatus } from './addons.ts';
import { driftOf, nothingCompared, type Comparison } from './drift.ts';
import { versionHint } from '../checks/guards/changes.ts';
import { identityProblem } from '../checks/guards/identity.ts';
import { upgradeTargets, type Ways } from '../checks/guards/versions.ts';
import { warnOfUnmanagedNodes } from '../checks/guards/unmanaged-nodes.ts';
import type { OpenCluster, Whom } from './open/cluster.ts';
import { pendingWorkOf, readPendingWork, type PendingWork } from '../phases/context/pending-work.ts';
import { certificateProblems, rotationProblems } from './pki-problems.ts';
import { planning } from './planning.ts';
import type { Problem } from './problem.ts';
import { currentHealth } from '../checks/verify/run.ts';

export interface ClusterStatus {
  apiVersion: typeof API_VERSION;
  kind: 'Status';
  cluster: string;
  /** The version in the cluster file. */
  kubernetes: string;
  /** The running versions and the available upgrades. `supportEnds`: the end of upstream support, ISO 8601. */
  versions: Ways & { supportEnds: string | undefined; overrides?: Cluster['artifacts']['versions'] };
  /** When the hosts were read, ISO 8601 in UTC. */
  time: string;
  /** Nothing is wrong; there may be warnings. */
  ok: boolean;
  /** Errors first, with causes before their consequences; then warnings. */
  problems: Problem[];
  hosts: HostStatus[];
  /** Undefined if the API does not respond. */
  addons?: AddonHealth[] | undefined;
  /** Present if the cluster file has a backup schedule. */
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
  /** A later backup that did not succeed. */
  failed?: { host: string; time: string; why: string };
}

export interface HostStatus {
  name: string;
  address: string;
  roles: readonly string[];
  /** The node's Ready condition. `Unknown` also if no API server responded; `absent` if the node is not registered. */
  node: 'Ready' | 'NotReady' | 'Unknown' | 'absent';
  version: string | undefined;
  /** The versions of the host's daemons, by name. */
  versions: Running['versions'];
  units: { name: string; active: string; enabled: boolean; restarts: number; why?: string }[];
  /** `9/9 active`. */
  summary: string;
  /** Days until the first certificate expires, as text. */
  certificates: string;
  firstCertificateEnds: string | undefined;
  /** Why the host could not be read. Its units and certificates are then unknown. */
  error?: { code: string; message: string; hint?: string };
  /** Present if a run skipped the host as unreachable: since when (ISO 8601), which verb, and why. */
  owed?: PendingWork;
}

export interface ClusterState {
  /** The complete status as one document. */
  report: ClusterStatus;
  /** Why the hosts may belong to another cluster. */
  problem: SlipwayError | undefined;
  /** The drift on the hosts, if it was requested. */
  comparison: Comparison | undefined;
}

/** The status of the cluster, from the hosts that can be read. Changes nothing. */
export async function status(open: OpenCluster, { drift }: { drift: boolean }): Promise<ClusterState> {
  const whom: Whom = { without: 'telling' };
  open.emit({ code: 'stage', stage: 'gather' });
  const found = await (drift ? planning(open, { whom }).gather() : open.gather(whom));
  const gathered = { ...found, context: withInstalledSettings(found.context) };
  const problem = identityProblem(gathered.context, { directory: open.state.directory });
  // Without the cluster's own keys the expected state of the hosts is unknown, and repair is refused.
  const compare = (): Comparison => (problem ? nothingCompared(gathered.context) : driftOf(gathered));
  const comparison = drift ? compare() : undefined;
  warnOfUnmanagedNodes(gathered.context, open);
  const pendingByHost = await readPendingWork(open.state.directory);
  const read = gatheredStatus(
    gathered,
    open.cluster.hosts.map((host) => pendingWorkOf(pendingByHost, host)),
  );
  const [answers, addons] = isInstalled(read)
    ? await Promise.all([currentHealth(open, { context: gathered.context, problem }), addonsForStatus(open, gathered.context)])
    : [[], undefined];
  open.stop.throwIfAborted();
  const known = { ...withHeldCertificates(read, answers), addons };
  const problems = problemsOf(known, { context: gathered.context, problem, answers });
  const told = problem ? { problem: { code: problem.code, message: problem.message, hint: problem.hint } } : {};
  const offHostBackups = isInstalled(read) ? hasOffHostDestination(open.cluster, answers) : undefined;
  const ok = !problems.some(({ severity }) => severity === 'error');
  return { report: { ...known, offHostBackups, ok, problems, ...told, ...comparison }, problem, comparison };
}

const isInstalled = ({ hosts }: Pick<Known, 'hosts'>): boolean =>
  hosts.some(({ units }) => units.some(({ active }) => active !== 'not installed'));

/** Uses the certificates on the hosts, because the state directory does not know those that kubelets have renewed. */
function withHeldCertificates(known: Known, answers: readonly Answer[]): Known {
  const answer = answers.find(({ id }) => id === certificates.id);
  const ends = answer && earliestExpiries(answer);
  const hosts = known.hosts.map((host) => {
    const first = ends?.get(host.name);
    return first === undefined ? host : { ...host, ...certificateStatus(first, Date.parse(known.time)) };
  });
  return { ...known, hosts };
}

/** The findings of the health checks, and all other known problems. */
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
  // An identity mismatch comes first: nothing should be renewed or restored with another cluster's keys.
  const causes = [
    ...found.filter(({ what }) => what === problem?.message),
    ...expired,
    ...found.filter(({ what }) => what === NO_QUORUM || blocking.includes(what)),
  ];
  const warned = (where: string[], what: string, next: string): Problem => ({ severity: 'warning', hosts: where, what, next });
  const checked = addonsInStatus.map(({ name }) => name);
  const ofAddons = addonProblems(known.addons ?? [], checked);
  const owed = hosts.filter((host) => host.owed !== undefined);
  const newest = versions.running.at(-1);
  const wayOut = versionHint(context);
  const isTold = wayOut !== undefined && found.some(({ next }) => next === wayOut);
  return [
    ...causes,
    ...found.filter((one) => one.severity === 'error' && !causes.includes(one)),
    ...notForwarding(known, context),
    ...unknownIn(answers),
    ...ofAddons.filter(({ severity }) => severity === 'error'),
    ...found.filter(({ severity }) => severity === 'warning'),
    ...ofAddons.filter(({ severity }) => severity === 'warning'),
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

/** A node that does not forward packets stays Ready, and all its daemons report healthy. */
function notForwarding(known: Known, context: Context): Problem[] {
  const nodes = installedHosts(known, context).filter(isNode);
  return problemsIn({ findings: mergeFindings(nodes.flatMap(({ name }) => sysctlFindings(name, context.states[name]!.sysctls))) });
}

/** A package that predates the cluster may be removed with the software that pulled it in, for example by apt autoremove. */
function lostPackages(known: Known, context: Context): Problem[] {
  const lost = installedHosts(known, context).flatMap((host) =>
    packagesIn(declarations(withKnownHosts(context), host))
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

/** A check that could not run counts as an error, unless another check failed, which is then the cause. */
function unknownIn(answers: readonly Answer[]): Problem[] {
  if (answers.some(({ ok }) => ok === 'fail')) return [];
  return answers
    .filter(({ ok }) => ok === 'untried')
    .map(({ id, message }) => ({ severity: 'error', hosts: [], what: `the check ${id} was ${message}`, next: 'slipway verify' }));
}

/** The status without its problems. */
type Known = Omit<ClusterStatus, 'ok' | 'problems'>;

/** The status from gathered data alone, without querying any host again. `pendingByHost` is in cluster file order. */
export function gatheredStatus({ context }: Gathered<Context>, pendingByHost: readonly (PendingWork | undefined)[] = []): Known {
  const { cluster, unread = [], versions, now } = context;
  const ways = upgradeTargets(context);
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
      const owed = pendingByHost[i];
      const error = unread.find((one) => one.host.name === host.name)?.error;
      const node = nodeOf(context, host);
      // A host whose name could not be read may be registered under a name that is unknown here.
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
  const declared = declarations(withKnownHosts(context), host);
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
