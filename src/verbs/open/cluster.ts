import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import { isAddonImage } from '../../artifacts/addon-artifacts.ts';
import type { SourceTools } from '../../addons/charts/tools.ts';
import { isPackages } from '../../artifacts/package-names.ts';
import { SlipwayError } from '../../base/errors.ts';
import type { CheckTools } from '../../checks/tools.ts';
import { preflightChecks } from '../../checks/preflight/index.ts';
import { upgradeChecks } from '../../checks/upgrade/index.ts';
import type { Host } from '../../config/cluster.ts';
import type { LoadedCluster } from '../../config/parse.ts';
import { didYouMean } from '../../config/suggest.ts';
import type { LockInfo } from '../../engine/lock.ts';
import type { Gathered } from '../../engine/pipeline.ts';
import type { Context } from '../../phases/context/context.ts';
import { gather, hostsToRead, type GatherOptions } from '../../phases/context/gather.ts';
import { stateDirectory } from '../../pki/state.ts';
import { providers } from '../../providers/index.ts';
import { createFleet, type FleetOptions } from '../../remote/fleet.ts';
import type { Runner, RunnerStats } from '../../remote/runner.ts';
import { FIXED_CHECK } from '../fixed-in-backup.ts';
import { identityProblem, type IdentityOptions } from '../../checks/guards/identity.ts';
import { readNodeNames } from '../node-names.ts';
import { refuseMoved } from './limit.ts';
import { sourceToolsFor } from './source-tools.ts';
import { openAnyState } from './state.ts';
import { bundleOf, storeFor, type Environment } from './store.ts';
import { targetsOf } from './targets.ts';
import { loadTemplates } from './templates.ts';

/** An opened cluster: everything that one run of a verb needs, closed in one place. */
export interface OpenCluster extends CheckTools, Pick<LoadedCluster, 'cluster' | 'locate'> {
  lock: LockInfo;
  /** The only hosts to plan for, by their names in the cluster file. Undefined: all hosts. */
  limit: readonly string[] | undefined;
  /** For rendering charts and kustomizations. With `pin`, what is fetched for the first time is added to cluster.lock. */
  sourceTools(options: { pin: boolean }): SourceTools;
  /** Reads the hosts. Throws what identityProblem finds, except for read-only verbs. */
  gather(whom?: Whom): Promise<Gathered<Context>>;
  readonly stats: Record<string, RunnerStats>;
  /** The start time, from performance.now(). */
  start: number;
  close(): Promise<void>;
}

/** Which hosts a verb reads besides those of its limit, and which it may skip. */
export interface Whom extends Pick<GatherOptions, 'reach' | 'without' | 'restoredEtcd'> {
  /** Which hosts of another cluster are accepted anyway. */
  strangers?: Pick<IdentityOptions, 'accepted' | 'undoing' | 'restoring'>;
}

export interface OpenOptions extends Pick<OpenCluster, 'file' | 'emit' | 'stop'>, Pick<FleetOptions, 'prompts' | 'log'> {
  /** The cluster as its file describes it, including any edit that the verb is about to make. */
  loaded: LoadedCluster;
  verb: string;
  limit?: readonly string[] | undefined;
  /** The command-line arguments that the limit was parsed from. */
  given?: readonly string[];
  skipCheck?: readonly string[];
  env: Environment;
  /** The environment variables that hold passwords, which are not in `env`. */
  secrets?: Environment;
  /** `user@machine`, shown to other operators who find the hosts locked. */
  operator: string;
  /** Called for the passphrase if the state directory is encrypted. */
  passphrase(): Promise<string>;
}

/** Opens the state directory and the artifact store, and prepares the SSH connections. No host is contacted before `gather` or `runner`. */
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
  /** Maps normalized host names to the names in the cluster file, as of the last gather. */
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
    sourceTools: ({ pin }) => sourceToolsFor(cluster, { clusterFile, env, secrets, signal: stop, ...(pin ? {} : { lock: 'leave' }) }),
    lock: { run, operator, verb: `slipway ${verb}`, since: new Date().toISOString() },
    gather: async ({ reach, without, restoredEtcd, strangers } = {}) => {
      const { needed, useful, observers } = hostsToRead(cluster, limit, reach);
      const hosts = [...needed, ...useful, ...observers].map(({ name }) => name);
      if (!started) emit({ code: 'run.started', verb, run, cluster: cluster.name, hosts });
      started = true;
      const gathered = await gather({
        ...{ cluster, providers, limit, reach, without, restoredEtcd, store, state, render, emit },
        // Connects by the name in the cluster file, not by a name that a host reported earlier.
        runner: ({ name }: Host) => connect(name, name),
        packages: (await bundle?.artifacts())?.filter((entry) => isPackages(entry) || isAddonImage(entry)),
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
