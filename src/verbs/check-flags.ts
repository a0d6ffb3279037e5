import { artifactsFor } from '../artifacts/catalog.ts';
import { localArchitecture, printedFlags, refusedGates } from '../artifacts/help.ts';
import type { Store } from '../artifacts/store.ts';
import type { Artifact } from '../artifacts/types.ts';
import { isSlipwayError, type Where } from '../base/errors.ts';
import type { Cluster } from '../config/cluster.ts';
import { flagProblems, type PrintedFlags } from '../config/flags.ts';
import type { LoadedCluster } from '../config/parse.ts';
import { problemsError } from '../config/problem.ts';

export interface FlagsQuestion extends Pick<LoadedCluster, 'cluster' | 'locate'> {
  /** The cluster file, for messages. */
  file: string;
  store: Pick<Store, 'here' | 'path'>;
  signal?: AbortSignal | undefined;
}

/** Flags that could not be checked: the binary is not cached yet (`missing`), or this machine cannot run it. */
export interface Unchecked {
  component: string;
  flags: readonly string[];
  /** Their position in the cluster file. */
  where: Where;
  missing?: Artifact;
}

/**
 * Checks the flags and feature gates under spec.components against the cached binaries of the cluster's version. Contacts no host
 * and no artifact source. Returns the flags that could not be checked. Throws SlipwayErrors CLUSTER_FILE_INVALID (usage) with the
 * position of every unknown flag.
 */
export async function checkFlags({ cluster, locate, file, store, signal }: FlagsQuestion): Promise<Unchecked[]> {
  const printed: Record<string, PrintedFlags> = {};
  const unchecked: Unchecked[] = [];
  await Promise.all(
    Object.entries(cluster.components).map(async ([component, { args }]) => {
      const flags = Object.keys(args);
      if (flags.length === 0) return;
      const artifact = binaryOf(component, cluster);
      const here = artifact && (await store.here(artifact));
      const names = here && (await printedFlags(await store.path(here, component), { signal }));
      const notChecked = (which: readonly string[], missing: Artifact | undefined): void =>
        void unchecked.push({
          component,
          flags: which,
          where: locate(['spec', 'components', component, 'args'], true),
          ...(missing ? { missing } : {}),
        });
      if (!names) return notChecked(flags, here ? undefined : artifact);
      printed[component] = { version: artifact.version, names };
      if (args[GATES] === undefined || !names.includes(GATES)) return;
      const judge = binaryOf(featureGateValidator(component), cluster)!;
      const there = await store.here(judge);
      if (!there) return notChecked([GATES], judge);
      Object.assign(printed[component], await refusedGates(await store.path(there, judge.name), args, { signal }));
    }),
  );
  const problems = flagProblems(cluster, printed);
  if (problems.length > 0) throw problemsError(problems, file, locate);
  return unchecked;
}

const GATES = 'feature-gates';

/** Node components validate feature gates only when they start, so the API server, which has the same gates, checks for them. */
const featureGateValidator = (component: string): string => (['kubelet', 'kube-proxy'].includes(component) ? 'kube-apiserver' : component);

/** A component's binary for this machine's architecture. The flags are the same on every architecture. */
function binaryOf(component: string, { kubernetes, artifacts }: Pick<Cluster, 'kubernetes' | 'artifacts'>): Artifact | undefined {
  const arch = localArchitecture();
  if (arch === undefined) return undefined;
  return artifactsFor({ kubernetesVersion: kubernetes.version, arch, overrides: artifacts.versions }).find(
    ({ name }) => name === component,
  );
}

/** The warning for unchecked flags. `later` says when they will be checked. */
export function uncheckedWarning({ component, flags, missing }: Unchecked, later: string): { message: string; hint: string } {
  const which = `spec.components.${component}.args: ${flags.map((flag) => `--${flag}`).join(', ')}`;
  if (missing) return { message: `${which}: not checked, because ${component} ${missing.version} is not in the cache`, hint: later };
  return {
    message: `${which}: not checked, because this machine cannot run ${component}`,
    hint: `check ${component} --help manually: a flag that does not exist keeps the unit from starting`,
  };
}

export interface FetchedFlagsQuestion extends FlagsQuestion {
  store: Pick<Store, 'here' | 'path' | 'resolve'>;
  /** What checkFlags could not check. */
  unchecked: readonly Unchecked[];
  /** Called before something is fetched. */
  onFetch(names: readonly string[]): void;
}

/**
 * A bundle and its lock cover the hosts' architectures, which may not include this machine's. A run with nothing to
 * deliver needs no bundle at all.
 */
const NOT_BUNDLED = ['ARTIFACT_NOT_LOCKED', 'ARTIFACT_NOT_IN_BUNDLE', 'ARTIFACT_BUNDLE_MISSING'];

/**
 * Fetches the missing binaries and checks the flags with them. Returns the flags that stay unchecked because the bundle lacks their binary.
 * Throws as checkFlags and the store do, before any host is changed.
 */
export async function fetchAndCheckFlags({ unchecked, onFetch, ...question }: FetchedFlagsQuestion): Promise<Unchecked[]> {
  const missing = unchecked.flatMap((one) => one.missing ?? []);
  if (missing.length === 0) return [];
  onFetch(missing.map(({ name, version }) => `${name} ${version}`));
  try {
    await question.store.resolve(missing, { signal: question.signal, lock: 'leave' });
  } catch (error) {
    if (isSlipwayError(error) && NOT_BUNDLED.includes(error.code)) return unchecked.filter((one) => one.missing);
    throw error;
  }
  await checkFlags(question);
  return [];
}
