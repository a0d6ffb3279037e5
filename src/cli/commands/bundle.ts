import { stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { fetchImage, renderAddonImages } from '../../addons/charts/images.ts';
import { verifyBundleFile } from '../../artifacts/bundle-file.ts';
import { writeBundle, type BundlePart } from '../../artifacts/bundle.ts';
import { contentDigest } from '../../artifacts/digest.ts';
import { defaultCacheDirectory } from '../../artifacts/directories.ts';
import { keyOf } from '../../artifacts/locked.ts';
import { bundledSystems, codenameOf, isPackages } from '../../artifacts/package-names.ts';
import { openPackages } from '../../artifacts/packages.ts';
import { inMegabytes } from '../../artifacts/progress-text.ts';
import { createStore } from '../../artifacts/store.ts';
import type { Architecture, LockedArtifact } from '../../artifacts/types.ts';
import { API_VERSION } from '../../base/api-version.ts';
import { SlipwayError } from '../../base/errors.ts';
import { artifactsOf } from '../../components/declare.ts';
import { packagesFor } from '../../components/packages.ts';
import type { Cluster } from '../../config/cluster.ts';
import { loadCluster } from '../../config/load.ts';
import { osModule } from '../../facts/os/index.ts';
import { setupOf } from '../../providers/index.ts';
import { aptOptions, aptSources } from '../bundle/apt-sources.ts';
import { askSystems, type HostSystem } from '../bundle/ask-systems.ts';
import type { Handler } from './command.ts';
import { exitCodes } from '../result/exit-code.ts';
import { fetchProgress, fetchWarning, type FetchProgress } from '../render/fetch-progress.ts';
import { interruptible } from '../run/interrupt.ts';
import type { Io } from '../io.ts';
import { architectures, refuseUnreplaceable } from './options.ts';
import { formatted } from '../result/formatted.ts';
import { sourceToolsFor } from '../../verbs/open/source-tools.ts';
import { lockPathOf } from '../../artifacts/lock-file.ts';
import { bundlePathOf, storeFor } from '../../verbs/open/store.ts';
import { table } from '../style.ts';
import { columnsOf } from '../writer.ts';

/** Creates one file with everything that the hosts of a cluster file need. */
export const create: Handler = async ({ options }, io) => {
  const clusterFile = resolve(String(options['file']));
  const { cluster } = await loadCluster(String(options['file']));
  const path = bundlePath(cluster, { clusterFile, given: options['output'] });
  await refuseUnreplaceable(path, '--output');
  const progress = fetchProgress(io);
  await interruptible(io, async (signal) => {
    const systems = await systemsOf(cluster, { options, io, signal });
    const request = { cluster, clusterFile, io, signal, progress };
    try {
      // Packages come first: there are few of them, and their errors should appear before a long download.
      const packages =
        options['packages'] === false ? [] : await packageParts(systems, { ...request, mirror: options['mirror'] as string | undefined });
      const parts = [...(await artifactParts([...new Set(systems.map(({ arch }) => arch))], request)), ...packages];
      let archives = 0;
      await writeBundle({
        parts,
        path,
        signal,
        onArchive: () => progress.say(`archives: ${++archives} of ${parts.length}`),
        onBytes: (done, total) => progress.say(`writing ${path}: ${inMegabytes(done)} of ${inMegabytes(total)} MB`),
      });
      progress.end();
      io.stdout.write(
        `${await summary(
          path,
          parts.map(({ locked }) => locked),
        )}\n`,
      );
    } finally {
      progress.end();
    }
  });
  io.stderr.write(
    bundlePathOf(cluster) === path
      ? 'Take it along with the cluster file and cluster.lock.\n'
      : `To install from it, take it along with the cluster file and cluster.lock, and set there: artifacts: { source: { bundle: ${path} } }\n`,
  );
  return exitCodes.ok;
};

/** Verifies all checksums of a bundle and lists its contents. */
export const verify: Handler = async ({ args, options }, io) => {
  const path = args[0]!;
  const progress = fetchProgress(io);
  const contents = await interruptible(io, (signal) =>
    verifyBundleFile(path, {
      signal,
      onBytes: (done, total) => progress.say(`reading ${path}: ${inMegabytes(done)} of ${inMegabytes(total)} MB`),
    }),
  ).finally(() => progress.end());
  const line = await summary(path, contents.artifacts);
  io.stdout.write(
    formatted(options['output'] as 'text', {
      data: { apiVersion: API_VERSION, kind: 'Bundle', path, ...contents },
      text: () =>
        [
          table(
            [
              ['NAME', 'VERSION', 'ARCH', 'FILES', 'DIGEST'],
              ...contents.artifacts.map(({ name, version, arch, files }) => [
                name,
                version,
                arch,
                String(Object.keys(files).length),
                contentDigest(files).slice(0, 12),
              ]),
            ],
            columnsOf(io.stdout),
          ),
          '',
          `${line}; all checksums match.`,
        ].join('\n'),
    }),
  );
  return exitCodes.ok;
};

async function summary(path: string, artifacts: readonly LockedArtifact[]): Promise<string> {
  const packages = artifacts.filter(isPackages);
  const others = artifacts.filter((artifact) => !isPackages(artifact));
  const list = (words: readonly string[]): string => [...new Set(words)].sort().join(', ');
  const systems = packages.length === 0 ? 'no packages' : `packages of ${list(packages.map(({ name }) => name.replace('packages-', '')))}`;
  return `${path}: ${others.length} artifacts for ${list(others.flatMap(({ arch }) => (arch === 'all' ? [] : arch)))}, ${systems}, ${inMegabytes((await stat(path)).size)} MB`;
}

function bundlePath(cluster: Cluster, { clusterFile, given }: { clusterFile: string; given: unknown }): string {
  if (given === 'json' || given === 'yaml')
    throw new SlipwayError(`bundle create prints no document: its -o names the file to write`, {
      code: 'OPTION_INVALID',
      category: 'usage',
      hint: `slipway bundle verify FILE -o ${given} shows a bundle’s contents; for a file of that name, -o ./${given}`,
    });
  if (typeof given === 'string') return resolve(given);
  return bundlePathOf(cluster) ?? join(dirname(clusterFile), `${cluster.name}-${cluster.kubernetes.version}.bundle`);
}

interface Asking {
  options: Readonly<Record<string, unknown>>;
  io: Io;
  signal: AbortSignal;
}

/** Stands for an operating system whose packages are not included in the bundle. */
const NONE = '';

/** The hosts' operating systems and architectures: from the options, or else by querying the hosts. */
async function systemsOf(cluster: Cluster, { options, io, signal }: Asking): Promise<HostSystem[]> {
  const named = ((options['system'] as string[] | undefined) ?? []).flatMap((text) => text.split(','));
  const archs = architectures(options['arch']);
  const wantsPackages = options['packages'] !== false && packagesFor(setupOf(cluster)).length > 0;
  // Validate the names before downloading anything or connecting to a host.
  if (wantsPackages) named.forEach(codenameOf);
  if (archs && !wantsPackages) return archs.map((arch) => ({ arch, system: NONE }));
  if (archs && named.length > 0) return archs.flatMap((arch) => named.map((system) => ({ arch, system })));
  io.stderr.write(
    `Querying ${cluster.hosts.length} hosts for their operating systems and architectures (or name them: --system debian-12 --arch amd64)\n`,
  );
  const found = await askSystems(cluster, { input: options['input'] !== false, io, signal });
  refuseUnknown(archs ?? [], found);
  const pairs = new Map<string, HostSystem>();
  for (const { arch, system } of found) {
    if (archs && !archs.includes(arch)) continue;
    if (named.length === 0 && wantsPackages && !bundledSystems.includes(system))
      io.stderr.write(`warning: packages of ${system} cannot go into a bundle: its hosts take them from their own package sources\n`);
    for (const one of named.length > 0 ? named : [bundledSystems.includes(system) ? system : NONE])
      pairs.set(`${arch} ${one}`, { arch, system: one });
  }
  return [...pairs.values()];
}

/** Operating systems are detected from the hosts, so an architecture that no host has would silently be missing from the bundle. */
function refuseUnknown(archs: readonly Architecture[], found: readonly HostSystem[]): void {
  const unknown = archs.filter((arch) => !found.some((host) => host.arch === arch));
  if (unknown.length === 0) return;
  throw new SlipwayError(`--arch names ${unknown.join(' and ')}, which no host has: the operating system for its packages is unknown`, {
    code: 'OPTION_INVALID',
    category: 'usage',
    hint: 'Name the system too, such as --system debian-12, or skip packages with --no-packages.',
  });
}

interface Making {
  cluster: Cluster;
  clusterFile: string;
  io: Io;
  signal: AbortSignal;
  progress: FetchProgress;
}

async function artifactParts(
  archs: readonly Architecture[],
  { cluster, clusterFile, io, signal, progress }: Making,
): Promise<BundlePart[]> {
  // A cluster file that installs from a bundle names no source for building that bundle, so use the default one.
  const artifacts =
    bundlePathOf(cluster) === undefined ? cluster.artifacts : { ...cluster.artifacts, source: 'auto' as const, overrides: {} };
  const place = { clusterFile, env: io.env, secrets: io.secrets, onWarning: fetchWarning(io) };
  const options = { onProgress: progress.onProgress, signal, lock: 'extend' as const };
  const parts = new Map<string, BundlePart>();
  const add = (part: BundlePart): void => void parts.set(keyOf(part.locked), part);

  // Everything that rendering needs here is also needed in the air-gapped environment.
  const tools = sourceToolsFor({ ...cluster, artifacts }, { ...place, ...options, onResolved: add });
  for (const image of await renderAddonImages(cluster, tools)) for (const arch of archs) await fetchImage(image, arch, tools);

  const store = storeFor({ artifacts }, place);
  const wanted = archs.flatMap((arch) => artifactsOf(setupOf(cluster), arch));
  for (const locked of await store.resolve(wanted, options)) add({ store, locked });
  return [...parts.values()];
}

async function packageParts(
  systems: readonly HostSystem[],
  { cluster, clusterFile, io, signal, progress, mirror }: Making & { mirror: string | undefined },
): Promise<BundlePart[]> {
  const tools = packagesFor(setupOf(cluster));
  if (tools.length === 0) return [];
  const parts: BundlePart[] = [];
  const cacheDirectory = defaultCacheDirectory(io.env);
  for (const { system, arch } of systems) {
    if (system === NONE) continue;
    const [id = '', versionId = ''] = system.split('-');
    const names = tools.map(({ name }) => osModule({ os: { id, versionId, prettyName: system, like: [] } })?.packageNames[name] ?? name);
    progress.say(`asking the package archive for ${names.join(', ')} (${system}, ${arch})`);
    const packages = await openPackages({
      system,
      arch,
      names,
      sources: await aptSources(system, { mirror, cacheDirectory }),
      options: await aptOptions(),
      signal,
    });
    try {
      const store = createStore({ cacheDirectory, source: packages.source, lockPath: lockPathOf(clusterFile) });
      const [locked] = await store.resolve([packages.artifact], { onProgress: progress.onProgress, signal });
      parts.push({ store, locked: locked! });
    } finally {
      await packages.close();
    }
  }
  return parts;
}
