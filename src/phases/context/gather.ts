import { basename } from 'node:path';
import { clusterVersions } from '../../artifacts/catalogue.ts';
import type { Store } from '../../artifacts/store.ts';
import type { Architecture, LockedArtefact } from '../../artifacts/types.ts';
import type { Shell } from '../../base/quote.ts';
import { gatherErrors, isSlipwayError, reworded, SlipwayError } from '../../base/errors.ts';
import { BACKUP_PROBE } from '../../components/backup.ts';
import { CERTIFICATES_PROBE } from '../../components/certificates.ts';
import { ETCD_USER } from '../../components/etcd.ts';
import { components } from '../../components/index.ts';
import { sysctls } from '../../components/node.ts';
import { SNAPSHOTS_PROBE } from '../../components/snapshots.ts';
import { apiServiceAddress, BIN, controlPlanes, isServer } from '../../components/topology.ts';
import { nthAddress } from '../../config/addresses.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Emit, EngineEvent } from '../../engine/events.ts';
import { HOLDER_PROBE, stampScript } from '../../engine/lock.ts';
import type { Gathered } from '../../engine/pipeline.ts';
import { inspectScript, parseState, VAR, type HostState, type InspectRequest } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import { isClockLine, parseFacts } from '../../facts/parse.ts';
import { factsScript } from '../../facts/script.ts';
import { formats, refuseNewer } from '../../formats/versions.ts';
import type { State } from '../../pki/state.ts';
import type { Runner } from '../../remote/runner.ts';
import { ENDPOINT_PROBE } from '../api-endpoint.ts';
import type { Context } from './context.ts';
import { CNI_PLUGINS, MIRRORS_PROBE } from '../../components/containerd.ts';
import { ownedRoots } from '../steps/install.ts';
import { identityFiles, STAGES_PROBE } from './identity.ts';
import { STATE_COPY_PROBE } from '../../view/backups.ts';
import { CUT_OFF_PROBE } from '../../view/cut-off.ts';
import { DAEMON_FILES_PROBE } from '../../view/daemon-files.ts';
import { DNS_CACHE_PODS_PROBE } from '../../view/dns-cache-pods.ts';
import { clusterRecordsVersion } from '../../view/formats.ts';
import { LOOSE_PODS_PROBE } from '../../view/loose-pods.ts';
import { OBJECTS_PROBE } from '../../view/objects.ts';
import { FLANNEL_STORE_PROBE } from '../flannel-store.ts';
import { IDENTITY_PROBE } from '../../view/kubelet-identity.ts';
import { MEMBERS_PROBE, membersFrom } from '../../view/members.ts';
import { NODES_PROBE, nodesFrom, outputTimesOf } from '../../view/nodes.ts';
import { OURS_PROBE } from '../reset/scripts.ts';
import { MADE_WITH, MADE_WITH_PROBE } from '../../view/fixed.ts';
import { RUNNING_PROBE } from '../../view/running.ts';
import { timesProbe } from '../../view/start-times.ts';
import { UPGRADES_PROBE } from '../../view/upgrades.ts';
import { IMAGES_PROBE } from '../runtime.ts';
import { normalise } from './normalise.ts';
import { artefactsInPlay, noOlderThan, wantedVersions, type Versions } from './versions.ts';
import type { Render } from './templates.ts';

export interface GatherOptions {
  cluster: Cluster;
  /** Names of the only hosts that may be planned for, as in the file; undefined: all. */
  limit?: readonly string[] | undefined;
  /** Who is looked at besides the limit's hosts. */
  reach?: Reach | undefined;
  /**
   * Goes on without hosts that cannot be read, as long as one can: `telling` of them, whatever the reason, for a verb that only looks; `skipping` those
   * that cannot be reached, as if the limit were without them.
   */
  without?: 'telling' | 'skipping' | undefined;
  /** The version of etcd whose data the hosts are to get: they get no older one. */
  restoredEtcd?: string | undefined;
  runner(host: Host): Promise<Runner>;
  store: Store;
  /** As Context.packages. */
  packages?: readonly LockedArtefact[] | undefined;
  state: State;
  nodeNames?: Context['nodeNames'];
  render: Render;
  /** Milliseconds since 1970. */
  now: number;
  emit: Emit;
}

/** One host, as one script found it. */
interface Reading {
  facts: Facts;
  state: HostState;
  stamp: string;
}

const FACTS_END = '=====state=====';
const STATE_END = '=====stamp=====';
/** A route to any of them tells which network the nodes share; asking for all would be O(hosts) on every host. */
const PEERS = 3;

/** Reads all hosts at once, each in one round trip, and puts together what phases plan from. */
export async function gather(options: GatherOptions): Promise<Gathered<Context>> {
  const { cluster, limit, store, state, render, now, emit } = options;
  const read = async (host: Host): Promise<readonly [string, Reading]> => {
    const reading = await readHost(host, options).catch((error: unknown) => {
      const isAskedForOthers = options.without === 'skipping' || limit?.includes(host.name) === false;
      throw isAskedForOthers && isIndispensable(cluster, host) ? orWrittenDown(error) : error;
    });
    emit({ code: 'host.gathered', host: host.name });
    return [host.name, reading];
  };
  const { needed, useful, observers } = hostsToRead(cluster, limit, options.reach);
  const unread = new Map<string, SlipwayError>();
  /** Of those whom the verb would tell something. */
  const untold = new Map<string, SlipwayError>();
  const [these, others, spoken] = await Promise.all([
    options.without === undefined ? everyHost(needed, read) : everyAnswering(needed, read, { ...options, unread }),
    everyReachable(useful, read, { emit, ...(options.reach?.beside === 'all' ? { untold } : {}) }),
    untilOneSpeaks(observers, read, emit),
  ]);
  const all = [...these, ...others, ...spoken];
  const withErrors = (errors: ReadonlyMap<string, SlipwayError>): { host: Host; error: SlipwayError }[] =>
    normalised.cluster.hosts.flatMap((host, i) => {
      const error = errors.get(cluster.hosts[i]!.name);
      return error === undefined ? [] : [{ host, error }];
    });
  const observer =
    options.reach && options.reach.beside !== 'servers' ? observerAmong(cluster, { limit: limit ?? [], read: all }) : undefined;
  const readings: Readonly<Record<string, Reading | undefined>> = Object.fromEntries(all);
  const normalised = normalise(cluster, Object.fromEntries(all.map(([name, { facts }]) => [name, facts])));
  const skipped = withErrors(options.without === 'skipping' ? new Map([...unread, ...untold]) : untold);
  const byFinalName = <T>(pick: (reading: Reading) => T): Record<string, T> =>
    Object.fromEntries(
      cluster.hosts.flatMap((host, i) => {
        const reading = readings[host.name];
        return reading === undefined ? [] : [[normalised.cluster.hosts[i]!.name, pick(reading)]];
      }),
    );
  const planned = unread.size === 0 ? limit : all.map(([name]) => name).filter((name) => limit?.includes(name) ?? true);
  const facts = byFinalName((reading) => reading.facts);
  const states = byFinalName((reading) => reading.state);
  const listed = clusterVersions(cluster);
  const versions = { ...listed, etcd: noOlderThan(listed.etcd, options.restoredEtcd) };
  const found = { cluster: normalised.cluster, states, versions };
  const context: Context = {
    cluster: normalised.cluster,
    ...(planned === undefined
      ? {}
      : { limit: normalised.cluster.hosts.filter((_, i) => planned.includes(cluster.hosts[i]!.name)).map(({ name }) => name) }),
    ...(skipped.length === 0 ? {} : { skipped }),
    ...(options.without === 'telling' && unread.size > 0 ? { unread: withErrors(unread) } : {}),
    ...(observer === undefined ? {} : { observer: normalised.cluster.hosts[cluster.hosts.indexOf(observer)]!.name }),
    facts,
    unadmitted: normalised.unadmitted,
    states,
    versions,
    hostVersions: wantedVersions(found),
    lock: { version: 1, artifacts: await knownArtefacts(found, facts, store) },
    ...(options.packages ? { packages: options.packages } : {}),
    inventory: state.inventory(),
    nodeNames: options.nodeNames,
    kubeletSigner: await kubeletSigner(state),
    clusterId: await clusterId(state),
    now,
    render,
  };
  return { context, states, stamps: byFinalName((reading) => reading.stamp) };
}

export interface HostsToRead {
  /** Without them there is no plan. */
  needed: Host[];
  /** Others: what is planned depends on them only in part. */
  useful: Host[];
  /** Control planes that are tried one after the other, until one works. */
  observers: Host[];
}

/**
 * `observer`: one control plane beside the limit's hosts, whatever the state of all others (with scheduled backups also the other servers, as far as they
 * answer); `all`: that, and every other host as far as it answers; `servers`: the other hosts of the control plane and of etcd as far as they answer, be it none.
 * `without`: hosts that are not even tried.
 */
export interface Reach {
  beside: 'observer' | 'all' | 'servers';
  without?: readonly string[];
}

/**
 * Whom a limited plan must look at: the hosts themselves; those whose names and addresses stand in files of others, unless the cluster file
 * has both; and the other control planes and, for what a control plane does for the whole cluster, the other nodes, as far as they answer.
 */
export function hostsToRead({ hosts, ...cluster }: Cluster, limit: readonly string[] | undefined, reach?: Reach): HostsToRead {
  if (limit === undefined) return { needed: [...hosts], useful: [], observers: [] };
  const indispensable = (host: Host): boolean => isIndispensable(cluster, host);
  const limited = (host: Host): boolean => limit.includes(host.name);
  if (reach) {
    const tried = (host: Host): boolean => reach.without?.includes(host.name) !== true;
    if (reach.beside === 'servers')
      return { needed: hosts.filter(limited), useful: hosts.filter((host) => !limited(host) && isServer(host)), observers: [] };
    const needed = hosts.filter((host) => tried(host) && (limited(host) || indispensable(host)));
    const others = hosts.filter((host) => !needed.includes(host) && tried(host));
    if (reach.beside === 'all') return { needed, useful: others, observers: [] };
    // Any of them may make the next backup, with the copy of the cluster file that it was given last.
    if (cluster.backup) return { needed, useful: others.filter(isServer), observers: [] };
    return { needed, useful: [], observers: others.filter(({ roles }) => roles.includes('control-plane')) };
  }
  const forAll = hosts.some((host) => limited(host) && host.roles.includes('control-plane'));
  const needed = hosts.filter((host) => limited(host) || indispensable(host));
  return { needed, useful: hosts.filter((host) => !needed.includes(host) && (isServer(host) || forAll)), observers: [] };
}

/** Its name or address stands in files of others, and not in the cluster file: without its facts those files are not known. */
export function isIndispensable(cluster: Omit<Cluster, 'hosts'>, host: Host): boolean {
  const known = host.named && normalise({ ...cluster, hosts: [host] }, {}).cluster.hosts[0]!.privateAddress !== undefined;
  return isServer(host) && !known;
}

/** Of an indispensable host that may be gone for ever. */
function orWrittenDown(error: unknown): unknown {
  if (!isSlipwayError(error) || error.category !== 'unreachable') return error;
  const without = 'To continue without it, add its name and privateAddress to its entry in the cluster file.';
  return reworded(error, { hint: error.hint === undefined ? without : `${error.hint} ${without}` });
}

const works = ({ state }: Reading): boolean => nodesFrom(state) !== undefined;

async function untilOneSpeaks(
  hosts: readonly Host[],
  read: (host: Host) => Promise<readonly [string, Reading]>,
  emit: Emit,
): Promise<(readonly [string, Reading])[]> {
  const all: (readonly [string, Reading])[] = [];
  for (const host of hosts) {
    const found = await everyReachable([host], read, { emit });
    all.push(...found);
    if (found.some(([, reading]) => works(reading))) break;
  }
  return all;
}

/** The control plane through which a verb for some hosts talks to the cluster. */
function observerAmong(
  cluster: Cluster,
  { limit, read }: { limit: readonly string[]; read: readonly (readonly [string, Reading])[] },
): Host {
  const candidates = controlPlanes(cluster).filter(({ name }) => !limit.includes(name));
  const found = candidates.find(({ name }) => read.some(([host, reading]) => host === name && works(reading)));
  if (found) return found;
  throw new SlipwayError('the Kubernetes API does not respond on any control plane', {
    code: 'NO_CONTROL_PLANE',
    category: 'refused',
    ...(candidates[0] === undefined ? {} : { where: { host: candidates[0].name } }),
    hint:
      candidates.length === 0
        ? 'slipway apply creates the first control plane'
        : 'slipway status and slipway verify show what is wrong with it',
  });
}

export function leftOutWarning({ name }: Host, { message, hint }: SlipwayError): EngineEvent {
  return { code: 'warning', host: name, message: `skipped: ${message}`, ...(hint === undefined ? {} : { hint }) };
}

/** Hosts that do not answer are left out, and named: here, or by whoever looks at `untold`. */
async function everyReachable<T>(
  hosts: readonly Host[],
  work: (host: Host) => Promise<T>,
  { emit, untold }: { emit: Emit; untold?: Map<string, SlipwayError> },
): Promise<T[]> {
  return everyOther(hosts, work, {
    spares: ({ category }) => category === 'unreachable' || category === 'failed',
    told(host, error) {
      emit({ code: 'host.failed', host: host.name, message: error.message });
      if (untold) return void untold.set(host.name, error);
      emit(leftOutWarning(host, error));
    },
  });
}

/** Hosts that cannot be read, for whatever reason of theirs, are told of; when none can be, it ends as everyHost does. */
async function everyAnswering<T>(
  hosts: readonly Host[],
  work: (host: Host) => Promise<T>,
  { cluster, without, emit, unread }: Pick<GatherOptions, 'cluster' | 'without' | 'emit'> & { unread: Map<string, SlipwayError> },
): Promise<T[]> {
  const results = await everyOther(hosts, work, {
    spares: ({ category, code }) =>
      without === 'skipping' ? category === 'unreachable' || code === 'REMOTE_TIMEOUT' : category !== 'aborted' && category !== 'bug',
    told(host, error) {
      // What the others are to be told of it nobody knows.
      if (without === 'skipping' && isIndispensable(cluster, host)) throw error;
      unread.set(host.name, error);
      emit({ code: 'host.failed', host: host.name, message: error.message });
    },
  });
  if (unread.size === hosts.length) throw gatherErrors([...unread.values()], unusable(unread.size, hosts.length));
  return results;
}

interface Sparing {
  /** Whether the work goes on without a host that fails like this. */
  spares(error: SlipwayError): boolean;
  told(host: Host, error: SlipwayError): void;
}

async function everyOther<T>(hosts: readonly Host[], work: (host: Host) => Promise<T>, { spares, told }: Sparing): Promise<T[]> {
  const results = await Promise.all(
    hosts.map(async (host) => {
      try {
        return [await work(host)];
      } catch (error) {
        if (!isSlipwayError(error) || !spares(error)) throw error;
        told(host, error);
        return [];
      }
    }),
  );
  return results.flat();
}

async function readHost(host: Host, { cluster, runner }: GatherOptions): Promise<Reading> {
  const peers = cluster.hosts
    .slice(0, PEERS + 1)
    .filter((other) => other !== host)
    .map((other) => other.privateAddress ?? other.address)
    .slice(0, PEERS)
    .concat(apiServiceAddress(cluster));
  const remote = await runner(host);
  let clock = Date.now();
  const first = `${factsScript({ peers, pod: nthAddress(cluster.network.podCidr, 2) })}\necho '${FACTS_END}'`;
  // The stamp is taken first: it must not vouch for what another run does while the host is read.
  const script = [`s_stamp=$(${stampScript})`, inspectScript(inspectRequest, first), `echo '${STATE_END}'`, 'echo "$s_stamp"'].join('\n');
  const result = await remote.run(script, {
    outputTimes: outputTimesOf(host, cluster.hosts.length),
    onLine: (line) => {
      if (isClockLine(line)) clock = Date.now();
    },
  });
  const [factsText, rest] = result.stdout.split(`${FACTS_END}\n`);
  const [stateText, stamp] = rest?.split(`${STATE_END}\n`) ?? [];
  if (factsText === undefined || stateText === undefined || stamp === undefined) {
    throw new SlipwayError(`the facts of ${host.name} are incomplete (exit code ${result.code})`, {
      code: 'FACTS_INCOMPLETE',
      category: 'failed',
      where: { host: host.name },
      evidence: result.stderr.slice(-2000),
      hint: 'run the command again with -v, and check the host’s output',
    });
  }
  const facts = parseFacts(factsText, clock, host.name);
  refuseNewer(formats.hostRecords, facts.recordsVersion, { host: host.name });
  const state = parseState(stateText, facts.commands);
  refuseNewer(formats.clusterRecords, clusterRecordsVersion(state), { host: host.name });
  // Read once here for what it throws: who answers nonsense is named, and others may go on without him.
  membersFrom({ states: { [host.name]: state } }, host);
  return { facts, state, stamp: stamp.trim() };
}

const scriptsOf = (...probes: readonly { name: string; script: Shell }[]): Record<string, Shell> =>
  Object.fromEntries(probes.map(({ name, script }) => [name, script]));

/** All that any host may have from us. */
export const ownedUnits = [
  ...new Set(
    ownedRoots()
      .filter((path) => /\.(service|timer)$/.test(path))
      .map((path) => basename(path)),
  ),
];

const inspectRequest: InspectRequest = {
  roots: [...ownedRoots(), BIN, CNI_PLUGINS, `${VAR}/state.json`, MADE_WITH, ...identityFiles],
  directories: [...new Set(components.flatMap(({ sharedPaths = [] }) => sharedPaths))],
  units: ownedUnits,
  users: [ETCD_USER],
  sysctls: Object.keys(sysctls),
  probes: scriptsOf(
    HOLDER_PROBE,
    ENDPOINT_PROBE,
    OURS_PROBE,
    RUNNING_PROBE,
    MADE_WITH_PROBE,
    UPGRADES_PROBE,
    IDENTITY_PROBE,
    STAGES_PROBE,
    SNAPSHOTS_PROBE,
    BACKUP_PROBE,
    STATE_COPY_PROBE,
    CERTIFICATES_PROBE,
    CUT_OFF_PROBE,
    MIRRORS_PROBE,
    DNS_CACHE_PODS_PROBE,
    DAEMON_FILES_PROBE,
    LOOSE_PODS_PROBE,
    timesProbe(ownedRoots(), ownedUnits),
  ),
  questions: scriptsOf(IMAGES_PROBE, OBJECTS_PROBE, NODES_PROBE, MEMBERS_PROBE, FLANNEL_STORE_PROBE),
};

/** The id that the state directory keeps; undefined: it was never installed from, or by a Slipway without ids. */
export async function clusterId(state: State): Promise<string | undefined> {
  return state.inventory().secrets['cluster-id'] && (await state.secretBytes('cluster-id')).toString().trim();
}

async function kubeletSigner(state: State): Promise<string | undefined> {
  const { generation = 1 } = state.inventory().authorities['kubelet-client'] ?? {};
  return generation === 1 ? undefined : state.signingCertificate('kubelet-client');
}

async function knownArtefacts(found: Versions, facts: Readonly<Record<string, Facts>>, store: Store): Promise<LockedArtefact[]> {
  const architectures = [...new Set(Object.values(facts).map(({ arch }) => arch))].filter(
    (arch): arch is Architecture => arch === 'amd64' || arch === 'arm64',
  );
  const known = await store.known(artefactsInPlay(found, architectures));
  return known.filter((artefact) => artefact !== undefined);
}

/** All hosts at once; every failure is reported, equal ones together. */
export async function everyHost<T>(hosts: readonly Host[], work: (host: Host) => Promise<T>): Promise<T[]> {
  const results = await Promise.allSettled(hosts.map(work));
  const failed = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (failed.length === 0) return results.map((result) => (result as PromiseFulfilledResult<T>).value);
  throw gatherErrors(failed, unusable(failed.length, hosts.length));
}

const unusable = (some: number, all: number): string => `${some} of ${all} hosts cannot be used`;
