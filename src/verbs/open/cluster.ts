import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import { isPackages } from '../../artifacts/package-names.ts';
import type { Store } from '../../artifacts/store.ts';
import { SlipwayError } from '../../base/errors.ts';
import { preflightChecks } from '../../checks/preflight/index.ts';
import { upgradeChecks } from '../../checks/upgrade/index.ts';
import type { Host } from '../../config/cluster.ts';
import type { LoadedCluster } from '../../config/parse.ts';
import { didYouMean } from '../../config/suggest.ts';
import type { Emit } from '../../engine/events.ts';
import type { LockInfo } from '../../engine/lock.ts';
import type { Gathered } from '../../engine/pipeline.ts';
import type { Context } from '../../phases/context/context.ts';
import { gather, hostsToRead, type GatherOptions } from '../../phases/context/gather.ts';
import { stateDirectory, type State } from '../../pki/state.ts';
import { createFleet, type FleetOptions } from '../../remote/fleet.ts';
import type { Runner, RunnerStats } from '../../remote/runner.ts';
import { FIXED_CHECK } from '../fixed-in-backup.ts';
import { identityProblem, type IdentityOptions } from '../guards/identity.ts';
import { readNodeNames } from '../node-names.ts';
import { refuseMoved } from './limit.ts';
import { openAnyState } from './state.ts';
import { bundleOf, storeFor, type Bundle, type Environment } from './store.ts';
import { targetsOf } from './targets.ts';
import { loadTemplates } from './templates.ts';

/** An opened cluster: everything that one run of a verb needs, closed in one place. */
export interface OpenCluster extends Pick<LoadedCluster, 'cluster' | 'locate'> {
  /** The cluster file as it was named, for messages. */
  file: string;
  lock: LockInfo;
  /** Names of the only hosts that may be planned for, as in the file; undefined: all. */
  limit: readonly string[] | undefined;
  /** Ids of preflight checks that are left out. */
  skipCheck: readonly string[];
  store: Store;
  /** Where the cluster file takes its artefacts from a bundle. */
  bundle: Bundle | undefined;
  state: State;
  emit: Emit;
  /** Aborted when the work is to end where it is safe. */
  stop: AbortSignal;
  /** Reads the hosts. Throws what identityProblem finds, except for a verb that only looks. */
  gather(whom?: Whom): Promise<Gathered<Context>>;
  /** By normalised name, after `gather`; by the name in the file before. */
  runner(host: string): Promise<Runner>;
  readonly stats: Record<string, RunnerStats>;
  /** As performance.now() gives it. */
  start: number;
  close(): Promise<void>;
}

/** Whom a verb reads besides the hosts of its limit, and whom it goes on without. */
export interface Whom extends Pick<GatherOptions, 'reach' | 'without' | 'restoredEtcd'> {
  /** Which hosts of another cluster pass nevertheless. */
  strangers?: Pick<IdentityOptions, 'accepted' | 'undoing' | 'restoring'>;
}

export interface OpenOptions extends Pick<OpenCluster, 'file' | 'emit' | 'stop'>, Pick<FleetOptions, 'prompts' | 'log'> {
  /** The cluster as its file says, or as it is going to say. */
  loaded: LoadedCluster;
  verb: string;
  limit?: readonly string[] | undefined;
  /** The words of which the limit was made. */
  given?: readonly string[];
  skipCheck?: readonly string[];
  env: Environment;
  /** The variables with passwords, which `env` lacks. */
  secrets?: Environment;
  /** `user@machine`, for others who find the hosts locked. */
  operator: string;
  /** Asked for the passphrase of a state directory that is encrypted. */
  passphrase(): Promise<string>;
}

/** Opens the state directory, the artefacts and the way to the hosts. No host is asked before `gather` or `runner`. */
export async function openCluster({
  loaded,
  file,
  verb,
  limit,
  given = [],
  skipCheck = [],
  env,
  secrets,
  operator,
  passphrase,
  ...by
}: OpenOptions): Promise<OpenCluster> {
  refuseUnknownChecks(skipCheck, verb);
  const start = performance.now();
  const { emit, stop, prompts, log } = by;
  const { cluster, locate, warnings } = loaded;
  const clusterFile = resolve(file);
  const state = await openAnyState(stateDirectory(clusterFile, cluster.name), { cluster: cluster.name, passphrase });
  const store = storeFor(cluster, { clusterFile, env, secrets, onWarning: (warning) => emit({ code: 'warning', ...warning }) });
  const bundle = bundleOf(cluster, { clusterFile, env });
  const render = loadTemplates();
  const fleet = createFleet(await targetsOf(cluster), { prompts, signal: stop, log });
  /** Normalised name to the name in the file, as the hosts were read last. */
  let loadedName = new Map<string, string>();
  const run = randomBytes(6).toString('hex');
  let started = false;
  const stats: Record<string, RunnerStats> = {};
  const connect = async (host: string, inFile: string): Promise<Runner> => {
    const opened = await fleet.runner(inFile);
    stats[host] = opened.stats;
    return opened;
  };
  const runner = (host: string): Promise<Runner> => connect(host, loadedName.get(host) ?? host);

  for (const { message, where, hint } of warnings)
    emit({
      code: 'warning',
      message: `${file}${where.line ? `:${where.line}:${where.column ?? 1}` : ''}: ${message}`,
      ...(hint ? { hint } : {}),
    });
  for (const message of state.warnings) emit({ code: 'warning', message });
  return {
    ...{ cluster, locate, file, limit, skipCheck, store, bundle, state, emit, stop, runner, stats, start },
    lock: { run, operator, verb: `slipway ${verb}`, since: new Date().toISOString() },
    gather: async ({ reach, without, restoredEtcd, strangers } = {}) => {
      const { needed, useful, observers } = hostsToRead(cluster, limit, reach);
      const hosts = [...needed, ...useful, ...observers].map(({ name }) => name);
      if (!started) emit({ code: 'run.started', verb, run, cluster: cluster.name, hosts });
      started = true;
      const gathered = await gather({
        ...{ cluster, limit, reach, without, restoredEtcd, store, state, render, emit },
        // What hosts have called themselves before does not decide who is asked.
        runner: ({ name }: Host) => connect(name, name),
        packages: (await bundle?.artefacts())?.filter(isPackages),
        nodeNames: await readNodeNames(state.directory),
        now: Date.now(),
      });
      loadedName = new Map(cluster.hosts.map((host, i) => [gathered.context.cluster.hosts[i]!.name, host.name]));
      refuseMoved(gathered.context, { hosts: cluster.hosts, given });
      const problem = without === 'telling' ? undefined : identityProblem(gathered.context, { directory: state.directory, ...strangers });
      if (problem) throw problem;
      return gathered;
    },
    close: async () => {
      await fleet.closeAll();
      await state.close();
    },
  };
}

/** Throws CHECK_UNKNOWN (usage). */
function refuseUnknownChecks(ids: readonly string[], verb: string): void {
  const known = [...preflightChecks, ...(verb === 'upgrade' ? upgradeChecks : [])].map(({ id }) => id);
  if (verb === 'restore') known.push(FIXED_CHECK);
  const unknown = ids.find((id) => !known.includes(id));
  if (unknown === undefined) return;
  const guess = didYouMean(unknown, known);
  throw new SlipwayError(`there is no check ${unknown}`, {
    code: 'CHECK_UNKNOWN',
    category: 'usage',
    hint: guess === undefined ? `there are ${known.join(', ')}` : `did you mean ${guess}?`,
  });
}
