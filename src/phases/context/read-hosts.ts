import { gatherErrors, isSlipwayError, reworded, SlipwayError } from '../../base/errors.ts';
import { controlPlanes } from '../../components/topology.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Emit, EngineEvent } from '../../engine/events.ts';
import { nodesFrom } from '../../view/nodes.ts';
import { isIndispensable, type HostsToRead, type Reach } from './hosts-to-read.ts';
import type { Reading } from './read-host.ts';

/**
 * How a run continues when needed hosts cannot be read, provided that one can.
 * - `telling`: a read-only verb reports them, whatever the reason.
 * - `skipping`: unreachable hosts are skipped, as if the limit excluded them.
 */
export type Tolerance = 'telling' | 'skipping';

/** The maps are keyed by the hosts' names in the cluster file. */
export interface HostReadings {
  readings: ReadonlyMap<string, Reading>;
  /** Needed hosts that could not be read. */
  unread: ReadonlyMap<string, SlipwayError>;
  /** Other hosts that the verb would have updated, and that could not be read. */
  missed: ReadonlyMap<string, SlipwayError>;
  /** The control plane through which a verb for some hosts reaches the API. */
  observer: Host | undefined;
}

interface ReadOptions {
  cluster: Cluster;
  limit?: readonly string[] | undefined;
  reach?: Reach | undefined;
  without?: Tolerance | undefined;
  read(host: Host): Promise<Reading>;
  emit: Emit;
}

type Entry = readonly [name: string, reading: Reading];
type Failures = Map<string, SlipwayError>;

/** Reads the hosts in parallel, and decides which failures end the run. */
export async function readHosts({ needed, useful, observers }: HostsToRead, options: ReadOptions): Promise<HostReadings> {
  const { reach } = options;
  const unread: Failures = new Map();
  const missed: Failures = new Map();
  const entries = await Promise.all([
    readNeeded(needed, options, unread),
    readOptional(useful, options, reach?.beside === 'all' ? missed : undefined),
    readUntilApiResponds(observers, options),
  ]);
  const readings = new Map(entries.flat());
  const observer = reach && reach.beside !== 'servers' ? chooseObserver(readings, options) : undefined;
  return { readings, unread, missed, observer };
}

/** Works on all hosts in parallel. Every failure is reported, and equal ones are grouped. */
export async function everyHost<T>(hosts: readonly Host[], work: (host: Host) => Promise<T>): Promise<T[]> {
  const results = await Promise.allSettled(hosts.map(work));
  const failed = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (failed.length === 0) return results.map((result) => (result as PromiseFulfilledResult<T>).value);
  throw gatherErrors(failed, unusable(failed.length, hosts.length));
}

export function skippedHostWarning({ name }: Host, { message, hint }: SlipwayError): EngineEvent {
  return { code: 'warning', host: name, message: `skipped: ${message}`, ...(hint === undefined ? {} : { hint }) };
}

const unusable = (some: number, all: number): string => `${some} of ${all} hosts cannot be used`;

async function readOne(host: Host, { cluster, limit, without, read, emit }: ReadOptions): Promise<Entry> {
  const reading = await read(host).catch((error: unknown) => {
    const isReadForOthers = without === 'skipping' || limit?.includes(host.name) === false;
    throw isReadForOthers && isIndispensable(cluster, host) ? withClusterFileHint(error) : error;
  });
  emit({ code: 'host.gathered', host: host.name });
  return [host.name, reading];
}

/** An indispensable host may be gone for good. */
function withClusterFileHint(error: unknown): unknown {
  if (!isSlipwayError(error) || error.category !== 'unreachable') return error;
  const hint = 'To continue without it, add its name and privateAddress to its entry in the cluster file.';
  return reworded(error, { hint: error.hint === undefined ? hint : `${error.hint} ${hint}` });
}

async function readNeeded(hosts: readonly Host[], options: ReadOptions, unread: Failures): Promise<Entry[]> {
  const { cluster, without } = options;
  if (without === undefined) return everyHost(hosts, (host) => readOne(host, options));
  const entries = await readTolerating(hosts, options, {
    tolerates: ({ category, code }, host) =>
      without === 'skipping'
        ? (category === 'unreachable' || code === 'REMOTE_TIMEOUT') && !isIndispensable(cluster, host)
        : category !== 'aborted' && category !== 'bug',
    record: (error, host) => unread.set(host.name, error),
  });
  if (unread.size === hosts.length) throw gatherErrors([...unread.values()], unusable(unread.size, hosts.length));
  return entries;
}

/** Skips hosts that do not respond. They are added to `missed` for the caller to report, or else reported here. */
function readOptional(hosts: readonly Host[], options: ReadOptions, missed?: Failures): Promise<Entry[]> {
  return readTolerating(hosts, options, {
    tolerates: ({ category }) => category === 'unreachable' || category === 'failed',
    record: (error, host) => (missed ? missed.set(host.name, error) : options.emit(skippedHostWarning(host, error))),
  });
}

async function readUntilApiResponds(hosts: readonly Host[], options: ReadOptions): Promise<Entry[]> {
  const entries: Entry[] = [];
  for (const host of hosts) {
    const [entry] = await readOptional([host], options);
    if (entry) entries.push(entry);
    if (hasApi(entry?.[1])) break;
  }
  return entries;
}

interface FailurePolicy {
  tolerates(error: SlipwayError, host: Host): boolean;
  record(error: SlipwayError, host: Host): unknown;
}

async function readTolerating(hosts: readonly Host[], options: ReadOptions, { tolerates, record }: FailurePolicy): Promise<Entry[]> {
  const entries = await Promise.all(
    hosts.map((host) =>
      readOne(host, options).catch((error: unknown) => {
        if (!isSlipwayError(error) || !tolerates(error, host)) throw error;
        options.emit({ code: 'host.failed', host: host.name, message: error.message });
        record(error, host);
        return undefined;
      }),
    ),
  );
  return entries.filter((entry) => entry !== undefined);
}

const hasApi = (reading: Reading | undefined): boolean => nodesFrom(reading?.state) !== undefined;

function chooseObserver(readings: ReadonlyMap<string, Reading>, { cluster, limit = [] }: ReadOptions): Host {
  const candidates = controlPlanes(cluster).filter(({ name }) => !limit.includes(name));
  const observer = candidates.find(({ name }) => hasApi(readings.get(name)));
  if (observer) return observer;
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
