import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { writeBundle } from '../../../src/artifacts/bundle.ts';
import { writeLock } from '../../../src/artifacts/lock-file.ts';
import { isPackages } from '../../../src/artifacts/package-names.ts';
import { createStore } from '../../../src/artifacts/store.ts';
import type { Artifact, LockedArtifact } from '../../../src/artifacts/types.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { artifactsToFetch } from '../../../src/phases/fetch-artifacts.ts';
import { checkBundle } from '../../../src/checks/guards/bundle.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { bundleOf, storeFor } from '../../../src/verbs/open/store.ts';
import { contextOf } from '../../unit/phases/context.ts';
import { scratch, textSource } from './fixture.ts';

let directory: string;
let remove: () => Promise<void>;
let made: readonly LockedArtifact[];
beforeAll(async () => {
  ({ path: directory, remove } = await scratch());
  const store = createStore({ cacheDirectory: join(directory, 'office'), source: textSource({}) });
  made = await store.resolve([...artifactsToFetch(contextOf()), packages('debian-12', 'haproxy'), packages('debian-13', 'haproxy')]);
  await writeBundle({ parts: made.map((locked) => ({ store, locked })), path: join(directory, 'prod.bundle') });
});
afterAll(() => remove());

const packages = (system: string, name: string): Artifact => ({
  name: `packages-${system}`,
  version: '2.6.12-0a1b2c3d',
  arch: 'amd64',
  files: [`${name}.deb`],
});
const isPackagesOf =
  (system: string) =>
  ({ name }: LockedArtifact): boolean =>
    name === `packages-${system}`;

/** What is done before a host is touched: its code when it refuses. */
async function check(lock: readonly LockedArtifact[], change: (context: Context) => Context = (context) => context): Promise<string> {
  const lockPath = join(directory, 'cluster.lock');
  await writeLock(lockPath, { version: 1, artifacts: lock });
  const cluster = { artifacts: { source: { bundle: join(directory, 'prod.bundle') }, overrides: {} } };
  const place = { clusterFile: join(directory, 'cluster.yaml'), env: { XDG_CACHE_HOME: directory } };
  const [bundle, store] = [bundleOf(cluster, place)!, storeFor(cluster, place)];
  const context = change({ ...contextOf(), packages: (await bundle.artifacts()).filter(isPackages) });
  const open = {
    bundle,
    store,
    file: place.clusterFile,
    emit: () => undefined,
    stop: new AbortController().signal,
  } as unknown as OpenCluster;
  return checkBundle(context, open).then(
    () => 'accepted',
    (error: { code: string; message: string }) => `${error.code}: ${error.message.replaceAll(directory, '.')}`,
  );
}

describe('a bundle', () => {
  test('is accepted with the lock that was written with it', async () => {
    expect(await check(made)).toBe('accepted');
  });

  test('is refused when the lock has no entry for its packages, as one of an older version did not', async () => {
    expect(await check(made.filter(({ name }) => !name.startsWith('packages-')))).toBe(
      'ARTIFACT_NOT_LOCKED: ./cluster.lock has no entry for packages-debian-12 2.6.12-0a1b2c3d (amd64)',
    );
  });

  test('is refused when its packages are others than those of the lock', async () => {
    const others = made.map((entry) => (isPackagesOf('debian-12')(entry) ? { ...entry, files: { 'haproxy.deb': '0'.repeat(64) } } : entry));
    expect(await check(others)).toMatch(/^ARTIFACT_LOCK_MISMATCH: packages-debian-12 .* does not match \.\/cluster\.lock/);
  });

  test('is refused without a lock', async () => {
    expect(await check([])).toMatch(/^ARTIFACT_NOT_LOCKED: .* and \d+ more$/);
  });

  test('may have packages of systems that no host has and the lock has no entry for', async () => {
    expect(await check(made.filter((entry) => !isPackagesOf('debian-13')(entry)))).toBe('accepted');
  });

  test('need not have what is locked and in the cache, such as the version before', async () => {
    const older = contextOf('  kubernetes: { version: 1.36.3 }');
    const before = artifactsToFetch(older).filter(({ name, version }) => !made.some((one) => one.name === name && one.version === version));
    const into = (cache: string): Promise<LockedArtifact[]> =>
      createStore({ cacheDirectory: join(directory, cache), source: textSource({}) }).resolve(before);
    const lock = [...made, ...(await into('office'))];
    expect(await check(lock, () => older)).toMatch(/^ARTIFACT_NOT_IN_BUNDLE/);
    await into('slipway');
    expect(await check(lock, () => older)).toBe('accepted');
    expect(await check(made, () => older)).toMatch(/^ARTIFACT_NOT_IN_BUNDLE/);
  });

  test('is not asked about where hosts have everything', async () => {
    expect(await check([], (context) => ({ ...context, cluster: { ...context.cluster, hosts: [] } }))).toBe('accepted');
  });
});
