import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, utimes } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import type { LoadedChart } from '../../../src/addons/charts/chart.ts';
import { fetchImage, renderAddonImages } from '../../../src/addons/charts/images.ts';
import { loadChart } from '../../../src/addons/charts/load.ts';
import type { SourceTools } from '../../../src/addons/charts/tools.ts';
import { buildKustomization } from '../../../src/addons/kustomize.ts';
import { writeBundle, type BundlePart } from '../../../src/artifacts/bundle.ts';
import { writeStream } from '../../../src/artifacts/files.ts';
import { readLock } from '../../../src/artifacts/lock-file.ts';
import { keyOf } from '../../../src/artifacts/locked.ts';
import { ociArchive } from '../../../src/artifacts/oci.ts';
import type { Cluster } from '../../../src/config/cluster.ts';
import { sourceToolsFor, type SourceToolsOptions } from '../../../src/verbs/open/source-tools.ts';
import { binaryOf } from '../../helpers/binaries.ts';
import { cacheWithPrograms, chartYaml, clusterWith, shopChart, TILL, writeFiles } from '../../helpers/charts.ts';
import { startRegistry, type Registry } from '../../helpers/registry.ts';
import { NEW } from '../../helpers/versions.ts';

// What happens on the operator's machine, with real helm and kubectl and a real registry.

let directory: string;
let env: Record<string, string | undefined>;
let registry: Registry;
const at = (name: string): string => join(directory, name);

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-sources-'));
  env = await cacheWithPrograms(directory);
  registry = await startRegistry(directory);
  await registry.pushChart(await writeFiles(at('shop'), shopChart('1.0.0')));
  await registry.pushChart(await writeFiles(at('till'), TILL));
});
afterAll(async () => {
  await registry?.stop();
  await rm(directory, { recursive: true, force: true });
});

const toolsOf = (cluster: Cluster, options: Partial<SourceToolsOptions> = {}): SourceTools =>
  sourceToolsFor(cluster, { clusterFile: at('cluster.yaml'), env, ...options });

function load(entry: object, options: Partial<SourceToolsOptions> = {}): Promise<LoadedChart> {
  const cluster = clusterWith(directory, { charts: [{ name: 'shop', ...entry }] });
  return loadChart(cluster.addons.charts[0]!, toolsOf(cluster, options));
}

const access = (): object => ({ caFile: registry.caFile, credentialsFile: registry.credentialsFile });
const fromRegistry = (): object => ({ chart: `oci://${registry.host}/charts/shop`, version: '1.0.0', ...access() });
const pinned = async (): Promise<string[]> =>
  (await readLock(at('cluster.lock'))).artifacts.flatMap(({ arch, source }) => (arch === 'all' ? source : []));

describe('a local chart', () => {
  test('is rendered into objects, CRDs and images', async () => {
    const chart = await load({ chart: 'shop', values: { image: 'example.com/web:1' }, images: ['busybox'] });
    expect(chart.objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`).sort()).toEqual([
      ...['ConfigMap shop', 'ConfigMap till', 'Deployment shop', 'Lamp desk', 'Secret shop', 'Service shop'],
    ]);
    expect(chart).toMatchObject({ crds: [{ metadata: { name: 'lamps.example.com' } }], images: ['example.com/web:1', 'busybox'] });
  });

  test('takes inline values over those of the file', async () => {
    await writeFiles(directory, { 'values.yaml': '---\ngreeting: from the file\nport: 81' });
    const { objects } = await load({ chart: 'shop', valuesFile: 'values.yaml', values: { port: 82 } });
    const expected = [{ data: { greeting: 'from the file' } }, { spec: { ports: [{ port: 82 }] } }];
    expect(objects).toEqual(expect.arrayContaining(expected.map((part) => expect.objectContaining(part))));
  });

  test('has a digest that follows its files and values, but not random output, file times, the order of subcharts or ignored files', async () => {
    const subcharts = Object.fromEntries([...'abcdefghij'].map((name) => [`charts/${name}/Chart.yaml`, chartYaml(name, '1.0.0')]));
    const chart = await writeFiles(at('changing'), { ...shopChart('1.0.0'), ...subcharts, '.helmignore': 'notes.txt\n' });
    const { digest } = await load({ chart });
    expect((await load({ chart, values: { port: 81 } })).digest).not.toBe(digest);
    await writeFiles(chart, { 'notes.txt': 'ignored' });
    await utimes(join(chart, 'values.yaml'), 1, 1);
    expect((await load({ chart })).digest).toBe(digest);
    await writeFiles(chart, { 'templates/NOTES.txt': 'new' });
    expect((await load({ chart })).digest).not.toBe(digest);
  });

  test('gets its dependencies from a registry and from a directory, without being changed', async () => {
    const repository = `oci://${registry.host}/charts`;
    const dependencies = [
      { name: 'till', version: '^0.3.0', repository },
      { name: 'shop', version: '1.0.0', repository: 'file://../shop' },
    ];
    const chart = await writeFiles(at('mall'), { 'Chart.yaml': chartYaml('mall', '1.0.0', { dependencies }) });
    await expect(load({ chart, ...access() })).rejects.toMatchObject({
      code: 'CHART_INVALID',
      message: expect.stringContaining('not pinned'),
    });
    await writeFiles(chart, { 'Chart.lock': JSON.stringify({ dependencies: [{ name: 'till', version: '0.3.0', repository }] }) });
    const { objects, crds } = await load({ chart, ...access() });
    expect([objects.filter(({ metadata }) => metadata.name === 'till').length, crds.length]).toEqual([2, 1]);
    expect(await pinned()).toEqual([`${repository}/till:0.3.0`]);
    expect((await readdir(chart)).sort()).toEqual(['Chart.lock', 'Chart.yaml']);
  });

  test.each([
    ['is missing', 'absent', /it does not exist/],
    ['is another directory', '.', /it has no Chart\.yaml/],
    ['is another file', 'cluster.lock', /it is not a chart archive/],
  ])('is refused when it %s', async (_, chart, message) => {
    await expect(load({ chart })).rejects.toMatchObject({ code: 'CHART_INVALID', message: expect.stringMatching(message) });
  });
});

test('a chart comes from an HTTPS repository with a login', async () => {
  const [helm, site] = [await binaryOf('helm', NEW), at('site')];
  await execa`${helm} package ${at('till')} --destination ${site}`;
  await execa`${helm} repo index ${site}`;
  const auth = Buffer.from('reader:pass:word').toString('base64');
  const server = createServer(
    { key: await readFile(registry.keyFile), cert: await readFile(registry.caFile) },
    ({ url, headers }, response) => {
      if (headers.authorization === `Basic ${auth}`) createReadStream(join(site, url!)).pipe(response);
      else response.writeHead(401).end();
    },
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    await writeFiles(directory, { 'site.json': JSON.stringify({ auths: { [`https://${host}`]: { auth } } }) });
    const entry = { repository: `https://${host}/`, chart: 'till', version: '0.3.0', caFile: registry.caFile };
    await expect(load(entry)).rejects.toMatchObject({ code: 'CHART_UNAVAILABLE', evidence: expect.stringContaining('401') });
    expect((await load({ ...entry, credentialsFile: 'site.json' })).chart).toEqual({ name: 'till', version: '0.3.0' });
  } finally {
    server.close();
  }
});

describe('a kustomization', () => {
  function build(path: string): Promise<{ text: string }> {
    const cluster = clusterWith(directory, { kustomize: [path] });
    return buildKustomization(cluster.addons.kustomize[0]!, toolsOf(cluster));
  }

  test('is built with its base', async () => {
    await writeFiles(directory, {
      'base/kustomization.yaml': 'resources: [pod.yaml]\n',
      'base/pod.yaml': 'apiVersion: v1\nkind: Pod\nmetadata: { name: web }\nspec: { containers: [{ name: web, image: web }] }\n',
      'prod/kustomization.yaml': `resources: [../base]\nnamePrefix: prod-\nimages: [{ name: web, newName: '${registry.host}/web', newTag: '1' }]\n`,
    });
    expect((await build('prod')).text).toContain('name: prod-web');
  });

  test.each([
    ['has a remote base', 'resources: [../remote]', 'KUSTOMIZATION_REMOTE'],
    ['has a remote patch', 'patches: [{ path: "https://example.invalid/patch.yaml" }]', 'KUSTOMIZATION_REMOTE'],
    ['names a missing file', 'resources: [absent.yaml]', 'KUSTOMIZATION_INVALID'],
    ['has no objects', 'resources: []\nnamePrefix: a-', 'KUSTOMIZATION_INVALID'],
  ])('is refused when it %s', async (_, text, code) => {
    await writeFiles(directory, { 'bad/kustomization.yaml': text, 'remote/kustomization.yaml': 'resources: [git@example.invalid:a/b]' });
    await expect(build('bad')).rejects.toMatchObject({ code });
  });
});

describe('a chart from an OCI registry', () => {
  let digest: string;

  test('needs the login, and is pinned unless this is only a plan', async () => {
    await expect(load({ ...fromRegistry(), credentialsFile: undefined })).rejects.toMatchObject({ code: 'CHART_UNAVAILABLE' });
    const source = `oci://${registry.host}/charts/shop:1.0.0`;
    await load(fromRegistry(), { lock: 'leave' });
    expect(await pinned()).not.toContain(source);
    ({ digest } = await load(fromRegistry()));
    expect(await pinned()).toContain(source);
  });

  test('is refused on another machine once it was replaced under the same version', async () => {
    await registry.pushChart(await writeFiles(at('shop'), { 'templates/NOTES.txt': 'replaced' }));
    const other = { env: await cacheWithPrograms(directory, 'other-cache') };
    await expect(load(fromRegistry(), other)).rejects.toMatchObject({ code: 'ARTIFACT_LOCK_MISMATCH' });
  });

  test('goes into a bundle with helm, kubectl and the images, and then needs no registry', async () => {
    const image = await ociArchive({ reference: 'web:1', arch: 'amd64', entrypoint: ['/web'], root: [{ name: 'etc/', mode: 0o755 }] });
    await pipeline(Readable.from(image.read()), await writeStream(at('image.tar')));
    const byDigest = `${registry.host}/web@${await registry.pushImage(at('image.tar'), 'web', '1')}`;
    const addons = { charts: [{ name: 'shop', ...fromRegistry(), images: [byDigest] }], kustomize: [{ path: 'prod', ...access() }] };
    const online = clusterWith(directory, addons);
    const parts = new Map<string, BundlePart>();
    const tools = toolsOf(online, { onResolved: (part) => parts.set(keyOf(part.locked), part) });
    for (const found of await renderAddonImages(online, tools)) await fetchImage(found, 'amd64', tools);
    await writeBundle({ parts: [...parts.values()], path: at('all.bundle') });
    expect([...parts.values()].map(({ locked }) => locked.source)).toEqual(expect.arrayContaining([byDigest, `${registry.host}/web:1`]));

    await registry.stop();
    expect((await load(fromRegistry())).digest).toBe(digest);
    const offline = clusterWith(directory, addons, { artifacts: { source: { bundle: 'all.bundle' } } });
    const empty = toolsOf(offline, { env: { XDG_CACHE_HOME: at('empty-cache') } });
    expect((await loadChart(offline.addons.charts[0]!, empty)).digest).toBe(digest);
    expect((await buildKustomization(offline.addons.kustomize[0]!, empty)).text).toContain('name: prod-web');
  });
});
