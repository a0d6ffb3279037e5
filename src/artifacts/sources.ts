import { reworded, SlipwayError, isSlipwayError } from '../base/errors.ts';
import type { ArtifactOrigin, ArtifactsConfig } from '../config/cluster.ts';
import { bundleSource } from './bundle.ts';
import { platformOf } from './platform.ts';
import type { ReleaseOptions } from './release/source.ts';
import type { Source, Wanted } from './source.ts';

/** Long enough for a slow proxy, and short enough to precede every first fetch on an offline machine. */
const PROBE_MS = 5_000;

export type OnWarning = (warning: { message: string; hint: string }) => void;

/** The source that the cluster file asks for; a relative bundle path is taken from the working directory. */
export function sourceFor(
  { source, overrides, verifySignatures }: ArtifactsConfig,
  environment: NodeJS.ProcessEnv = process.env,
  { onWarning, password }: Pick<AutoOptions, 'onWarning'> & Pick<ReleaseOptions, 'password'> = {},
): Source {
  if (typeof source === 'object' && 'bundle' in source) return bundleSource(source.bundle);
  const options = { environment, verifySignatures, onWarning, password };
  const main = originOf(source, options);
  const others = new Map<string, Source>(Object.entries(overrides).map(([name, origin]) => [name, originOf(origin, options)]));
  if (others.size === 0) return main;
  return delegating(async ({ artifact: { name } }) => others.get(platformOf(name).program) ?? main);
}

function originOf(
  origin: ArtifactOrigin,
  options: ReleaseOptions & Pick<AutoOptions, 'onWarning'> & { environment: NodeJS.ProcessEnv },
): Source {
  const { environment, onWarning } = options;
  if (origin === 'go') return goSource(environment);
  if (origin === 'release') return releaseSource(options);
  if (origin === 'auto')
    return autoSource({
      release: releaseSource(options),
      go: goSource(environment),
      obstacle: () => probeReleaseSite(environment),
      onWarning,
    });
  return releaseSource({ ...options, mirror: origin.mirror, user: origin.user });
}

const goSource = (environment: NodeJS.ProcessEnv): Source => onDemand(async () => (await import('./go/source.ts')).goSource(environment));

const releaseSource = (options: ReleaseOptions): Source =>
  onDemand(async () => (await import('./release/source.ts')).releaseSource(options));

/** Loads a source on first use, because most runs find all locked artifacts in the cache. */
function onDemand(load: () => Promise<Source>): Source {
  let source: Promise<Source> | undefined;
  return delegating(() => (source ??= load()));
}

export interface AutoOptions {
  release: Source;
  go: Source;
  obstacle: () => Promise<SlipwayError | undefined>;
  /** Called with the reason before an artifact is built instead of downloaded. */
  onWarning?: OnWarning | undefined;
}

/**
 * Downloads releases if they are reachable, otherwise builds. A locked artifact always uses its recorded source, as the two give different
 * files.
 */
export function autoSource({ release, go, obstacle, onWarning }: AutoOptions): Source {
  let answer: Promise<SlipwayError | undefined> | undefined;
  const explained: Source = {
    identify: (wanted, signal) => go.identify(wanted, signal),
    async fetch(wanted, options) {
      const why = await answer;
      if (!why) return go.fetch(wanted, options).catch(orReleases);
      // Build whatever the obstacle is: a proxy that blocks the sites or uses a private CA may still serve Go modules.
      onWarning?.({ message: `building from Go modules, which can take 20 minutes, because ${why.message}`, hint: why.hint ?? '' });
      return orExplain(go.fetch(wanted, options), why);
    },
  };
  return delegating(async ({ locked, former }) => {
    const known = locked ?? former;
    if (known) return known.source.startsWith('go:') ? explained : release;
    return (await (answer ??= obstacle())) ? explained : release;
  });
}

/** A source that delegates each artifact to the source chosen for it. The sources run one after another. */
function delegating(choose: (wanted: Wanted) => Promise<Source>): Source {
  return {
    identify: async (wanted, signal) => (await choose(wanted)).identify(wanted, signal),
    async fetch(wanted, options) {
      const chosen = await Promise.all(wanted.map(choose));
      for (const source of new Set(chosen))
        await source.fetch(
          wanted.filter((_, i) => chosen[i] === source),
          options,
        );
    },
  };
}

/** Suggests switching to releases if a build tool is missing and only the lock file calls for a build. */
function orReleases(error: unknown): never {
  if (!isSlipwayError(error) || error.code !== 'ARTIFACT_TOOL_MISSING') throw error;
  throw reworded(error, {
    message: `${error.message}, and cluster.lock records builds from Go modules`,
    hint: `${error.hint} Or switch to releases, which replaces the binaries on all hosts: SLIPWAY_ARTIFACTS_SOURCE=release slipway artifacts lock`,
  });
}

/** If build tools are missing and the release sites are unreachable, reports both. */
async function orExplain(fetching: Promise<void>, obstacle: SlipwayError): Promise<void> {
  try {
    await fetching;
  } catch (error) {
    if (!isSlipwayError(error) || error.code !== 'ARTIFACT_TOOL_MISSING') throw error;
    throw new SlipwayError(`Nothing can be built here, and the release sites cannot be reached: ${obstacle.message}`, {
      code: 'ARTIFACT_SOURCE_UNREACHABLE',
      category: 'unreachable',
      evidence: error.message,
      hint: `${obstacle.hint} Or install what is missing to build.`,
      cause: obstacle,
    });
  }
}

/** Why the Kubernetes release site does not respond within five seconds. Undefined if it does. */
export async function probeReleaseSite(environment: NodeJS.ProcessEnv = process.env): Promise<SlipwayError | undefined> {
  const [{ get, unreachable }, { PROBE }] = await Promise.all([import('./release/http.ts'), import('./release/layout.ts')]);
  const url = new URL(PROBE);
  try {
    const { status, body } = await get(PROBE, { environment, signal: AbortSignal.timeout(PROBE_MS) });
    body.resume();
    return status === 200 ? undefined : unreachable(url, `it answered ${status}`);
  } catch (error) {
    if (!isSlipwayError(error)) throw error;
    return error.code === 'ABORTED' ? unreachable(url, `no answer within ${PROBE_MS / 1000} s`) : error;
  }
}
