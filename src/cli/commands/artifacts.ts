import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { billOfMaterials } from '../../artifacts/bill-of-materials.ts';
import { contentDigest } from '../../artifacts/digest.ts';
import { defaultCacheDirectory } from '../../artifacts/directories.ts';
import { ownArchitecture } from '../../artifacts/help.ts';
import { readLock } from '../../artifacts/lock-file.ts';
import { lockedIn } from '../../artifacts/locked.ts';
import { isPackages } from '../../artifacts/package-names.ts';
import { inMegabytes } from '../../artifacts/progress-text.ts';
import type { ResolveOptions, Store } from '../../artifacts/store.ts';
import type { Artefact, Lock, LockedArtefact } from '../../artifacts/types.ts';
import { API_VERSION } from '../../base/api-version.ts';
import { ownVersion } from '../../base/package-root.ts';
import { artefactsOf } from '../../components/declare.ts';
import { packagesFor } from '../../components/packages.ts';
import type { Cluster } from '../../config/cluster.ts';
import { loadCluster } from '../../config/load.ts';
import type { Handler } from './command.ts';
import { exitCodes } from '../result/exit-code.ts';
import { fetchProgress, fetchWarning } from '../render/fetch-progress.ts';
import { interruptible } from '../run/interrupt.ts';
import type { Io } from '../io.ts';
import { architectures, globalOptions, type GlobalOptions } from './options.ts';
import { asDocument, formatted } from '../result/formatted.ts';
import { bundleOf, lockPathOf, storeFor } from '../../verbs/open/store.ts';
import { table } from '../style.ts';
import { columnsOf } from '../writer.ts';

/** What a cluster file needs, and where it is looked for. */
interface Needed {
  cluster: Cluster;
  options: GlobalOptions;
  store: Store;
  lockPath: string;
  lock: Lock;
  artefacts: readonly Artefact[];
}

interface Row extends Omit<LockedArtefact, 'files' | 'source'> {
  /** Where the bytes come from; undefined while nothing is known of them. */
  source: string | undefined;
  /** sha256 over all files, by which a host is seen to have them. */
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

/** Only what is locked has digests that count. */
function printBill(rows: readonly Row[], cluster: Cluster, io: Io): void {
  const bill = billOfMaterials({
    cluster: { name: cluster.name, version: cluster.kubernetes.version },
    version: ownVersion(),
    materials: rows.map((row) => (row.locked ? row : { ...row, source: undefined, files: {} })),
    hostPackages: rows.some((row) => row.locked && isPackages(row)) ? [] : packagesFor(cluster).map(({ name }) => name),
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
  // Other versions and processors stay in it.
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
  const bundled = (await bundleOf(cluster, { clusterFile, env: io.env })?.artefacts()) ?? [];
  const archs = architectures(given['arch']) ??
    architecturesOf(bundled) ??
    architecturesOf(before.artifacts) ?? [ownArchitecture() ?? 'amd64'];
  const packages = bundled.filter(isPackages);
  const artefacts = archs.flatMap((arch) => [
    ...artefactsOf(cluster, arch),
    ...packages
      .filter((entry) => entry.arch === arch)
      .map(({ name, version, files }): Artefact => ({ name, version, arch, files: Object.keys(files) })),
  ]);
  const store = storeFor(cluster, { clusterFile, env: io.env, secrets: io.secrets, onWarning: fetchWarning(io) });
  return { cluster, options, store, lockPath, lock: before, artefacts };
}

function architecturesOf(artifacts: Lock['artifacts']): Artefact['arch'][] | undefined {
  return artifacts.length === 0 ? undefined : [...new Set(artifacts.map(({ arch }) => arch))].sort();
}

async function bring(
  { store, artefacts }: Needed,
  { io, lock: mode }: { io: Io } & Pick<ResolveOptions, 'lock'>,
): Promise<LockedArtefact[]> {
  const progress = fetchProgress(io);
  try {
    return await interruptible(io, (signal) => store.resolve(artefacts, { onProgress: progress.onProgress, signal, lock: mode }));
  } finally {
    progress.end();
  }
}

async function rowsOf({ store, artefacts, lock: known }: Needed): Promise<Row[]> {
  return Promise.all(
    artefacts.map(async (artefact): Promise<Row> => {
      const { name, version, arch } = artefact;
      const locked = lockedIn(known, artefact);
      const found = await store.here(artefact);
      // What another source made is no use where the lock wants other bytes.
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

async function sizeOf(locked: LockedArtefact, store: Store): Promise<number> {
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

interface Change extends Pick<LockedArtefact, 'name' | 'version' | 'arch'> {
  change: 'added' | 'changed';
}

function differences(before: Lock, after: readonly LockedArtefact[]): Change[] {
  return after.flatMap((now): Change[] => {
    const { name, version, arch } = now;
    const was = lockedIn(before, now);
    return was && contentDigest(was.files) === contentDigest(now.files) ? [] : [{ change: was ? 'changed' : 'added', name, version, arch }];
  });
}
