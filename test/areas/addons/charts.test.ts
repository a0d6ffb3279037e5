import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { artifactsFor, pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { defaultCacheDirectory } from '../../../src/artifacts/directories.ts';
import { goSource } from '../../../src/artifacts/go/source.ts';
import { localArchitecture } from '../../../src/artifacts/help.ts';
import { createStore } from '../../../src/artifacts/store.ts';
import { shopChart, writeFiles } from '../../helpers/charts.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import { slipwayIn, type TestLab } from '../../helpers/lab.ts';
import { startRegistry, type Registry } from '../../helpers/registry.ts';
import { NEW } from '../../helpers/versions.ts';

const MARKER = 'marker-5c1e8b';
/** Every node has this image. */
const SERVER = { image: pinnedImageTag('image-coredns') };

let lab: TestLab;
let registry: Registry;
let scratch: string;
let bare: string;

beforeAll(async () => {
  scratch = await mkdtemp(join(tmpdir(), 'slipway-charts-'));
  registry = await startRegistry(scratch);
  for (const version of ['1.0.0', '2.0.0'] as const) await registry.pushChart(await writeFiles(join(scratch, version), shopChart(version)));
  lab = await installedLab('pair');
  bare = (await readFile(join(lab.directory, 'cluster.yaml'), 'utf8')).trimEnd();
});
afterAll(async () => {
  await registry?.stop();
  await lab?.down();
  await rm(scratch, { recursive: true, force: true });
});

function clusterFile(sections: Readonly<Record<string, object>>): Promise<void> {
  const lines = Object.entries(sections).map(([name, value]) => `  ${name}: ${JSON.stringify(value)}\n`);
  return writeFile(join(lab.directory, 'cluster.yaml'), `${bare}\n${lines.join('')}`);
}

const access = (): object => ({ caFile: registry.caFile, credentialsFile: registry.credentialsFile });

const shop = (version: string, values: object, more: object = {}): object => ({
  ...{ name: 'shop', namespace: 'shop', chart: `oci://${registry.host}/charts/shop`, version, values },
  ...access(),
  ...more,
});

const releases = async (): Promise<unknown> => JSON.parse(await lab.on('cp-1', '/usr/local/bin/helm list --all-namespaces --output json'));
const field = (object: string, path: string): Promise<string> => lab.kubectl(`-n shop get ${object} -o jsonpath='{${path}}'`);
const exists = async (object: string): Promise<boolean> => (await lab.kubectl(`-n shop get ${object} --ignore-not-found -o name`)) !== '';
const expectNoChanges = async (): Promise<void> => expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');

describe('a chart from an OCI registry with a login', () => {
  test('is installed with its CRD, hooks and dependency, as a release that helm lists', async () => {
    await clusterFile({ addons: { charts: [shop('1.0.0', { ...SERVER, unused: MARKER })] } });
    const outputs = [await lab.ok('plan', '-o', 'json'), await lab.ok('apply', '--yes')];
    for (const secret of [MARKER, registry.password]) expect(JSON.stringify(outputs)).not.toContain(secret);
    expect(await releases()).toMatchObject([{ name: 'shop', namespace: 'shop', chart: 'shop-1.0.0', status: 'deployed', revision: '1' }]);
    expect(await field('deployment/shop', '.status.readyReplicas')).toBe('1');
    expect(await field('job/migrate', '.status.succeeded')).toBe('1');
    expect([await exists('lamp/desk'), await exists('configmap/till')]).toEqual([true, true]);
    expect(await readFile(join(lab.directory, 'cluster.lock'), 'utf8')).toContain(`oci://${registry.host}/charts/shop:1.0.0`);
    const search = `grep -rlsF -e ${MARKER} -e ${registry.password} /run/slipway /var/lib/slipway /etc/kubernetes /root /tmp`;
    expect(await lab.on('cp-1', `${search} || :`)).toBe('');
    expect((await lab.ok('addons', 'list')).stdout).toMatch(/^shop +chart .*1\.0\.0 .* healthy$/m);
  });

  test('is not changed by a second apply, although it renders a random value', async () => {
    const session = await field('secret/shop', '.data.session');
    await expectNoChanges();
    expect(await field('secret/shop', '.data.session')).toBe(session);
  });

  test('is upgraded with its CRD, and keeps a custom resource that it drops', async () => {
    await clusterFile({ addons: { charts: [shop('2.0.0', { ...SERVER, greeting: 'upgraded', lamps: ['floor'] })] } });
    await lab.ok('apply', '--yes');
    expect(await releases()).toMatchObject([{ chart: 'shop-2.0.0', status: 'deployed', revision: '2' }]);
    expect(await field('lamp/floor', '.spec.lumens')).toBe('7');
    expect(await field('configmap/hook', '.data.event')).toBe('upgrade');
    expect(await exists('lamp/desk')).toBe(true);
  });

  test('is rolled back after a value that keeps its pods from starting', async () => {
    const values = { ...SERVER, greeting: 'broken', lamps: ['floor'], flag: '-no-such-flag' };
    await clusterFile({ addons: { charts: [shop('2.0.0', values, { timeoutSeconds: 45 })] } });
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining('was rolled back')]);
    expect(await releases()).toMatchObject([{ chart: 'shop-2.0.0', status: 'deployed', revision: '4' }]);
    expect(await field('configmap/shop', '.data.greeting')).toBe('upgraded');
    expect(await field('deployment/shop', '.status.readyReplicas')).toBe('1');
  });

  test('is uninstalled when it leaves the cluster file, and its data only with --delete-data', async () => {
    await clusterFile({});
    await lab.ok('apply', '--yes');
    expect(await releases()).toEqual([]);
    expect([await exists('deployment/shop'), await exists('lamp/desk'), await exists('lamp/floor')]).toEqual([false, true, true]);
    await expectNoChanges();
    await lab.ok('apply', '--yes', '--delete-data');
    expect([await exists('lamp/desk'), await exists('lamp/floor')]).toEqual([false, false]);
  });
});

test('a kustomization is applied once, and pruned', async () => {
  await writeFiles(lab.directory, {
    'base/kustomization.yaml': 'configMapGenerator: [{ name: note, literals: [text=base], options: { disableNameSuffixHash: true } }]\n',
    'overlays/prod/kustomization.yaml': 'resources: [../../base]\nnamePrefix: prod-\nnamespace: shop\n',
  });
  await clusterFile({ addons: { kustomize: ['overlays/prod'] } });
  await lab.ok('apply', '--yes');
  expect(await field('configmap/prod-note', '.data.text')).toBe('base');
  await expectNoChanges();
  await clusterFile({});
  await lab.ok('apply', '--yes');
  expect(await exists('configmap/prod-note')).toBe(false);
});

async function pauseArchive(): Promise<string> {
  const store = createStore({ cacheDirectory: defaultCacheDirectory(), source: goSource() });
  const all = artifactsFor({ kubernetesVersion: NEW, arch: localArchitecture()! });
  const [pause] = await store.resolve(all.filter(({ name }) => name === 'image-pause'));
  return store.path(pause!, 'image-pause.tar');
}

test('a bundle installs the chart and a kustomization with their images, without the registry or a cache', async () => {
  const archive = await pauseArchive();
  await registry.pushImage(archive, 'idle', '1');
  const byDigest = `${registry.host}/pinned@${await registry.pushImage(archive, 'pinned', '1')}`;
  const containers = [{ name: 'pinned', image: byDigest, imagePullPolicy: 'Never' }];
  await writeFiles(lab.directory, {
    'pinned/kustomization.yaml': 'resources: [pod.json]\n',
    'pinned/pod.json': JSON.stringify({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'pinned', namespace: 'shop' },
      spec: { containers },
    }),
  });
  await clusterFile({
    artifacts: { source: { bundle: 'all.bundle' } },
    addons: {
      charts: [shop('2.0.0', { idleImage: `${registry.host}/idle:1` })],
      kustomize: [{ path: 'pinned', dependsOn: ['shop'], ...access() }],
    },
  });
  await lab.ok('bundle', 'create', '--no-packages', '--arch', localArchitecture()!);
  await registry.stop();

  const apply = (): ReturnType<typeof slipwayIn> =>
    slipwayIn(lab.directory, ['apply', '--yes'], { env: { XDG_CACHE_HOME: join(scratch, 'cache') } });
  const { exitCode, stderr } = await apply();
  if (exitCode !== 0) throw new Error(`apply exited with ${exitCode}\n${stderr}`);
  expect(await releases()).toMatchObject([{ name: 'shop', chart: 'shop-2.0.0', status: 'deployed' }]);
  await lab.kubectl('-n shop wait --for=condition=Ready pod/idle pod/pinned --timeout=120s');
  expect((await apply()).stderr).toContain('Nothing to change');
});
