import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { renderAddonImages } from '../../addons/charts/images.ts';
import { artifactsOfAddons } from '../../addons/charts/tools.ts';
import { isAddonImage, isChart } from '../../artifacts/addon-artifacts.ts';
import { billOfMaterials } from '../../artifacts/bill-of-materials.ts';
import { contentDigest } from '../../artifacts/digest.ts';
import { defaultCacheDirectory } from '../../artifacts/directories.ts';
import { localArchitecture } from '../../artifacts/help.ts';
import { lockPathOf, readLock } from '../../artifacts/lock-file.ts';
import { keyOf, lockedIn } from '../../artifacts/locked.ts';
import { isPackages } from '../../artifacts/package-names.ts';
import { architectureOf, platformOf } from '../../artifacts/platform.ts';
import { inMegabytes } from '../../artifacts/progress-text.ts';
import type { ResolveOptions, Store } from '../../artifacts/store.ts';
import type { Architecture, Artifact, Lock, LockedArtifact } from '../../artifacts/types.ts';
import { API_VERSION } from '../../base/api-version.ts';
import { ownVersion } from '../../base/package-root.ts';
import { artifactsOf } from '../../components/declare.ts';
import { packagesFor } from '../../components/packages.ts';
import type { Cluster } from '../../config/cluster.ts';
import { loadCluster } from '../../config/load.ts';
import { setupOf } from '../../providers/index.ts';
import type { Handler } from './command.ts';
import { exitCodes } from '../result/exit-code.ts';
import { fetchProgress, fetchWarning } from '../render/fetch-progress.ts';
import { interruptible } from '../run/interrupt.ts';
import type { Io } from '../io.ts';
import { architectures, globalOptions, type GlobalOptions } from './options.ts';
import { asDocument, formatted } from '../result/formatted.ts';
import { sourceToolsFor } from '../../verbs/open/source-tools.ts';
import { bundleOf, storeFor } from '../../verbs/open/store.ts';
import { table } from '../style.ts';
import { columnsOf } from '../writer.ts';

/** The artifacts that a cluster file needs, and the store and lock file in which to find them. */
interface Needed {
  cluster: Cluster;
  clusterFile: string;
  options: GlobalOptions;
  store: Store;
  lockPath: string;
  lock: Lock;
  /** What the hosts need. */
  artifacts: readonly Artifact[];
  /** What this machine needs for charts and kustomizations. */
  forAddons: readonly Artifact[];
}

interface Row extends Omit<LockedArtifact, 'files' | 'source'> {
  /** Where the artifact was downloaded from; undefined if it is neither locked nor cached. */
  source: string | undefined;
  /** sha256 over all files, used to check that a host has them. */
  digest: string | undefined;
  files: Readonly<Record<string, string>>;
  /** In bytes; undefined when it is not in the cache. */
  size: number | undefined;
  locked: boolean;
  cached: boolean;
}

export const list: Handler = async ({ options: given }, io) => {
  const needed = await neededBy(given, io);
  const rows = await rowsOf(needed);
  if (given['output'] === 'cyclonedx') printBill(rows, needed.cluster, io);
  else print(rows, { needed, io });
  return exitCodes.ok;
};

/** Prints the software bill of materials. Digests are included only for locked artifacts. */
function printBill(rows: readonly Row[], cluster: Cluster, io: Io): void {
  const bill = billOfMaterials({
    cluster: { name: cluster.name, version: cluster.kubernetes.version },
    version: ownVersion(),
    materials: rows.map((row) => (row.locked ? row : { ...row, source: undefined, files: {} })),
    hostPackages: rows.some((row) => row.locked && isPackages(row)) ? [] : packagesFor(setupOf(cluster)).map(({ name }) => name),
  });
  io.stdout.write(asDocument('json', bill));
}

export const fetch: Handler = async ({ options: given }, io) => {
  const needed = await neededBy(given, io);
  await bring(needed, { io, lock: 'extend' });
  print(await rowsOf({ ...needed, lock: await readLock(needed.lockPath) }), { needed, io });
  return exitCodes.ok;
};

export const lock: Handler = async ({ options: given }, io) => {
  const needed = await neededBy(given, io);
  const changes = differences(needed.lock, await bring(needed, { io, lock: 'replace' }));
  const { options, lockPath } = needed;
  // Read the lock file again: it keeps the entries for other versions and architectures.
  const { artifacts: locked } = await readLock(lockPath);
  io.stdout.write(
    formatted(options.output, {
      data: { apiVersion: API_VERSION, kind: 'ArtifactLock', path: lockPath, artifacts: locked, changes },
      text: () =>
        [
          ...changes.map(({ change, name, version, arch }) => `${change} ${name} ${version} ${arch}`),
          `${lockPath} has ${locked.length} artifacts${changes.length === 0 ? '; nothing changed' : ''}.`,
        ].join('\n'),
    }),
  );
  return exitCodes.ok;
};

async function neededBy(given: Readonly<Record<string, unknown>>, io: Io): Promise<Needed> {
  const options = globalOptions(given);
  const clusterFile = resolve(options.file);
  const { cluster } = await loadCluster(options.file);
  const lockPath = lockPathOf(clusterFile);
  const before = await readLock(lockPath);
  const bundled = (await bundleOf(cluster, { clusterFile, env: io.env })?.artifacts()) ?? [];
  const archs = architectures(given['arch']) ??
    architecturesOf(bundled) ??
    architecturesOf(before.artifacts) ?? [localArchitecture() ?? 'amd64'];
  const onlyBundled = bundled.filter((entry) => isPackages(entry) || isAddonImage(entry));
  const artifacts = archs.flatMap((arch) => [
    ...artifactsOf(setupOf(cluster), arch),
    ...onlyBundled
      .filter((entry) => entry.arch === arch)
      .map(({ name, version, files }): Artifact => ({ name, version, arch, files: Object.keys(files) })),
  ]);
  const store = storeFor(cluster, { clusterFile, env: io.env, secrets: io.secrets, onWarning: fetchWarning(io) });
  const forAddons = artifactsOfAddons(cluster, process);
  return { cluster, clusterFile, options, store, lockPath, lock: before, artifacts, forAddons };
}

/** The architectures of the hosts. Ignores helm and kubectl, which may be listed for the operator's machine. */
function architecturesOf(artifacts: Lock['artifacts']): Architecture[] | undefined {
  const forHosts = artifacts.filter((entry) => !isChart(entry) && !['helm', 'kubectl'].includes(platformOf(entry.name).program));
  return forHosts.length === 0 ? undefined : [...new Set(forHosts.map(architectureOf))].sort();
}

async function bring(
  { cluster, clusterFile, store, artifacts }: Needed,
  { io, lock: mode }: { io: Io } & Pick<ResolveOptions, 'lock'>,
): Promise<LockedArtifact[]> {
  const progress = fetchProgress(io);
  try {
    return await interruptible(io, async (signal) => {
      const options = { onProgress: progress.onProgress, signal, lock: mode };
      const resolved = await store.resolve(artifacts, options);
      const place = { clusterFile, env: io.env, secrets: io.secrets, onWarning: fetchWarning(io) };
      // Rendering fetches all that the add-ons need, including the dependencies of local charts.
      await renderAddonImages(
        cluster,
        sourceToolsFor(cluster, { ...place, ...options, onResolved: ({ locked }) => resolved.push(locked) }),
      );
      return distinct(resolved);
    });
  } finally {
    progress.end();
  }
}

const distinct = <T extends Omit<Artifact, 'files'>>(all: readonly T[]): T[] => [
  ...new Map(all.map((entry) => [keyOf(entry), entry])).values(),
];

async function rowsOf({ store, artifacts, forAddons, lock: known }: Needed): Promise<Row[]> {
  return Promise.all(
    distinct([...artifacts, ...forAddons]).map(async (artifact): Promise<Row> => {
      const { name, version, arch } = artifact;
      const locked = lockedIn(known, artifact);
      const found = await store.here(artifact);
      // A cached copy from another source does not count if its digest differs from the locked one.
      const here = found && (!locked || contentDigest(found.files) === contentDigest(locked.files)) ? found : undefined;
      const entry = locked ?? here;
      return {
        name,
        version,
        arch,
        source: entry?.source,
        digest: entry && contentDigest(entry.files),
        files: entry?.files ?? {},
        size: here && (await sizeOf(here, store)),
        locked: locked !== undefined,
        cached: here !== undefined,
      };
    }),
  );
}

async function sizeOf(locked: LockedArtifact, store: Store): Promise<number> {
  const sizes = await Promise.all(Object.keys(locked.files).map(async (file) => (await stat(await store.path(locked, file))).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}

function print(rows: readonly Row[], { needed: { cluster, options }, io }: { needed: Needed; io: Io }): void {
  const cache = defaultCacheDirectory(io.env);
  io.stdout.write(
    formatted(options.output, {
      data: {
        apiVersion: API_VERSION,
        kind: 'ArtifactList',
        cluster: cluster.name,
        kubernetes: cluster.kubernetes.version,
        cache,
        artifacts: rows,
      },
      text: () => {
        const cached = rows.filter((row) => row.cached);
        const bytes = cached.reduce((sum, { size = 0 }) => sum + size, 0);
        return [
          table(
            [
              ['NAME', 'VERSION', 'ARCH', 'SIZE', 'DIGEST', 'LOCKED', 'CACHE'],
              ...rows.map((row) => [
                row.name,
                row.version,
                row.arch,
                row.size === undefined ? '-' : `${inMegabytes(row.size)} MB`,
                row.digest?.slice(0, 12) ?? '-',
                row.locked ? 'yes' : 'no',
                row.cached ? 'yes' : 'no',
              ]),
            ],
            columnsOf(io.stdout),
          ),
          '',
          `${cached.length} of ${rows.length} artifacts of Kubernetes ${cluster.kubernetes.version} are in ${cache} (${inMegabytes(bytes)} MB).`,
        ].join('\n');
      },
    }),
  );
}

interface Change extends Pick<LockedArtifact, 'name' | 'version' | 'arch'> {
  change: 'added' | 'changed';
}

function differences(before: Lock, after: readonly LockedArtifact[]): Change[] {
  return after.flatMap((now): Change[] => {
    const { name, version, arch } = now;
    const was = lockedIn(before, now);
    return was && contentDigest(was.files) === contentDigest(now.files) ? [] : [{ change: was ? 'changed' : 'added', name, version, arch }];
  });
}
