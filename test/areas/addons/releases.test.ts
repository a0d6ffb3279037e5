import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { stringify } from 'yaml';
import type { LoadedChart } from '../../../src/addons/charts/chart.ts';
import { readHistory, readManagedReleases, readRelease, rewrite } from '../../../src/addons/charts/history.ts';
import { CHART_ARGUMENTS, HELM, runHelm } from '../../../src/addons/charts/host-helm.ts';
import { loadChart } from '../../../src/addons/charts/load.ts';
import type { RenderedObject } from '../../../src/addons/charts/objects.ts';
import { applyRelease, uninstallRelease, type ReleaseTools } from '../../../src/addons/charts/release.ts';
import type { SlipwayError } from '../../../src/base/errors.ts';
import { kubeOn } from '../../../src/kube/client.ts';
import type { Runner } from '../../../src/remote/runner.ts';
import { sourceToolsFor } from '../../../src/verbs/open/source-tools.ts';
import { binaryOf } from '../../helpers/binaries.ts';
import { cacheWithPrograms, clusterWith, shopChart, writeFiles } from '../../helpers/charts.ts';
import { hollowCluster, type HollowCluster } from '../../helpers/hollow-cluster.ts';
import type { ShellHost } from '../../helpers/shell-host.ts';
import { NEW } from '../../helpers/versions.ts';

// Real helm and a real API server, without controllers: a Deployment never becomes ready.

let directory: string;
let env: Record<string, string | undefined>;
let cluster: HollowCluster;
let tools: ReleaseTools;
const scripts: string[] = [];
const root = (): string => (cluster.observer as ShellHost).root;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-releases-'));
  for (const version of ['1.0.0', '2.0.0'] as const) await writeFiles(join(directory, version), shopChart(version));
  env = await cacheWithPrograms(directory);
  cluster = await hollowCluster([]);
  const helm = `${await binaryOf('helm', NEW)} --kubeconfig=${dirname(root())}/kubeconfig`;
  const runner: Runner = {
    ...cluster.observer,
    run(script, options) {
      scripts.push(script);
      return cluster.observer.run(script.replaceAll(HELM, helm), options);
    },
  };
  tools = { runner, kube: kubeOn(runner) };
});
afterAll(async () => {
  await cluster?.stop();
  await rm(directory, { recursive: true, force: true });
});

function shop(namespace: string, version: string, values: object = {}): Promise<LoadedChart> {
  const config = clusterWith(directory, { charts: [{ name: 'shop', namespace, chart: version, values, timeoutSeconds: 20 }] });
  return loadChart(config.addons.charts[0]!, sourceToolsFor(config, { clusterFile: join(directory, 'cluster.yaml'), env }));
}

const LAMPS = { keep: ({ kind }: RenderedObject): boolean => kind === 'Lamp' };
const namesOf = (objects: readonly Pick<RenderedObject, 'metadata'>[]): string[] => objects.map(({ metadata }) => metadata.name);
const list = async (path: string): Promise<string[]> =>
  namesOf((JSON.parse(await cluster.ask('GET', path)) as { items: RenderedObject[] }).items);
const lamps = (namespace: string): Promise<string[]> => list(`/apis/example.com/v1/namespaces/${namespace}/lamps`);
const dataOf = async (namespace: string, name: string): Promise<unknown> =>
  (JSON.parse(await cluster.ask('GET', `/api/v1/namespaces/${namespace}/configmaps/${name}`)) as { data?: unknown }).data;
const failureOf = (work: Promise<unknown>): Promise<SlipwayError | undefined> =>
  work.then(
    () => undefined,
    (error: SlipwayError) => error,
  );

describe('a release', () => {
  const id = { name: 'shop', namespace: 'shop' };
  let working: LoadedChart;

  test('is installed with its CRD, hook and dependency, and its values stay nowhere on the host', async () => {
    const chart = await shop('shop', '1.0.0', { greeting: 'marker-7f3a9', lamps: ['desk', 'floor'] });
    await applyRelease(tools, chart, LAMPS);
    const release = (await readRelease(tools.kube, id))!;
    expect(release).toMatchObject({ revision: 1, status: 'deployed', managed: true, digest: chart.digest, chart: { version: '1.0.0' } });
    expect(namesOf(release.objects())).toEqual(namesOf(chart.objects));
    expect([await dataOf('shop', 'shop'), await dataOf('shop', 'hook')]).toEqual([{ greeting: 'marker-7f3a9' }, { event: 'install' }]);
    expect(await list('/api/v1/namespaces/shop/configmaps')).toContain('till');
    expect(scripts.join('\n')).not.toContain('marker-7f3a9');
    expect(await readdir(join(root(), 'run/helm'))).toEqual(['shop.shop.lock']);
  });

  test('is upgraded with its CRD, and keeps the data that it drops', async () => {
    working = await shop('shop', '2.0.0');
    expect(namesOf((await applyRelease(tools, working, LAMPS)).kept)).toEqual(['floor']);
    expect(await lamps('shop')).toEqual(['desk', 'floor']);
    expect(JSON.parse(await cluster.ask('GET', '/apis/example.com/v1/namespaces/shop/lamps/desk'))).toMatchObject({ spec: { lumens: 7 } });
    expect([await dataOf('shop', 'shop'), await dataOf('shop', 'hook')]).toEqual([{ greeting: 'hello' }, { event: 'upgrade' }]);
  });

  test('is rolled back when it does not become ready, without deleting the data that it added', async () => {
    const chart = await shop('shop', '2.0.0', { greeting: 'broken', lamps: ['desk', 'wall'], image: 'none' });
    expect(await failureOf(applyRelease(tools, chart, LAMPS))).toMatchObject({
      code: 'RELEASE_FAILED',
      message: 'the Helm release shop/shop could not be upgraded, and was rolled back',
      evidence: expect.stringContaining('Deployment'),
    });
    expect(await dataOf('shop', 'shop')).toEqual({ greeting: 'hello' });
    expect(await list('/apis/apps/v1/namespaces/shop/deployments')).toEqual([]);
    expect(await lamps('shop')).toEqual(['desk', 'floor', 'wall']);
    expect(await readRelease(tools.kube, id)).toMatchObject({ revision: 4, status: 'deployed', digest: working.digest });
  });

  test('has no digest after a manual upgrade', async () => {
    const args = ['upgrade', 'shop', ...CHART_ARGUMENTS, '--set=lamps={desk,porch}'];
    expect(await runHelm(tools.runner, { release: working, args, input: working })).toMatchObject({ code: 0 });
    expect(await readManagedReleases(tools.kube)).toMatchObject([{ ...id, revision: 5, status: 'deployed', digest: undefined }]);
  });

  test('is recovered from an interrupted upgrade', async () => {
    const history = await readHistory(tools.kube, id);
    await rewrite(tools.kube, history.at(-2)!, { status: 'deployed' });
    await rewrite(tools.kube, history.at(-1)!, { status: 'pending-upgrade' });
    expect(namesOf((await applyRelease(tools, working, LAMPS)).kept)).toEqual(['porch']);
    expect(await readRelease(tools.kube, id)).toMatchObject({ status: 'deployed', digest: working.digest });
  });

  test('is uninstalled without its data, which the next installation adopts', async () => {
    expect(namesOf((await uninstallRelease(tools, id, LAMPS)).kept)).toEqual(['desk']);
    expect(await list('/api/v1/namespaces/shop/secrets')).toEqual([]);
    expect(await list('/api/v1/namespaces/shop/configmaps')).toEqual(['hook']);
    expect(await lamps('shop')).toEqual(['desk', 'floor', 'porch', 'wall']);
    expect(await uninstallRelease(tools, id, LAMPS)).toEqual({ kept: [] });
    await applyRelease(tools, working, LAMPS);
    expect(await readRelease(tools.kube, id)).toMatchObject({ revision: 1, status: 'deployed' });
  });

  test('runs its install hooks when an interrupted installation is resumed', async () => {
    await rewrite(tools.kube, (await readHistory(tools.kube, id))[0]!, { status: 'pending-install' });
    await cluster.ask('PATCH', '/api/v1/namespaces/shop/configmaps/hook', { data: { event: 'none' } });
    await applyRelease(tools, working, LAMPS);
    expect(await dataOf('shop', 'hook')).toEqual({ event: 'install' });
  });

  test('takes its data with it when nothing is to be kept', async () => {
    await uninstallRelease(tools, id, { keep: () => false });
    expect(await lamps('shop')).not.toContain('desk');
  });
});

test('a failed installation is uninstalled, and its error has no values', async () => {
  const error = await failureOf(applyRelease(tools, await shop('failing', '2.0.0', { port: '98765' }), LAMPS));
  expect(error).toMatchObject({ code: 'RELEASE_FAILED', message: expect.stringMatching(/could not be installed, and was rolled back$/) });
  expect(error!.evidence).toMatch(/port: Invalid value: \*\*\*/);
  expect(await readRelease(tools.kube, { name: 'shop', namespace: 'failing' })).toBeUndefined();
  expect(await list('/api/v1/namespaces/failing/configmaps')).toEqual([]);
});

test('a failed installation leaves the objects that it adopted', async () => {
  const chart = await shop('adopting', '2.0.0');
  await applyRelease(tools, chart, LAMPS);
  await uninstallRelease(tools, chart, { keep: () => true, hooks: false });
  const before = await list('/api/v1/namespaces/adopting/configmaps');
  const error = await failureOf(applyRelease(tools, await shop('adopting', '2.0.0', { port: '98765' }), LAMPS));
  expect([error?.code, before.length > 0]).toEqual(['RELEASE_FAILED', true]);
  expect(await list('/api/v1/namespaces/adopting/configmaps')).toEqual(before);
});

test('a hook object with data is deleted only on request, and never by a rollback', async () => {
  const annotations = { 'helm.sh/hook': 'pre-install,pre-upgrade,pre-rollback,pre-delete' };
  const hook = { apiVersion: 'example.com/v1', kind: 'Lamp', metadata: { name: 'attic', annotations }, spec: { watts: 5 } };
  await writeFiles(join(directory, 'hooked'), { ...shopChart('2.0.0'), 'templates/attic.yaml': stringify(hook) });
  const uid = async (): Promise<unknown> =>
    (JSON.parse(await cluster.ask('GET', '/apis/example.com/v1/namespaces/hooked/lamps/attic')) as RenderedObject).metadata['uid'];
  const chart = await shop('hooked', 'hooked');
  await applyRelease(tools, chart, LAMPS);
  const first = await uid();

  for (const operation of [applyRelease, uninstallRelease])
    expect(await failureOf(operation(tools, chart, LAMPS))).toMatchObject({
      code: 'REMOVE_STRANDS_DATA',
      message: expect.stringContaining('attic'),
    });
  expect(await readRelease(tools.kube, chart)).toMatchObject({ revision: 1, status: 'deployed', digest: chart.digest });

  // This chart lacks the hook, but the revision that the rollback returns to has it.
  const error = await failureOf(applyRelease(tools, await shop('hooked', '2.0.0', { image: 'none' }), LAMPS));
  expect(error?.message).toBe('the Helm release hooked/shop could not be upgraded, and was rolled back');
  expect(await uid()).toBe(first);

  await applyRelease(tools, chart, { ...LAMPS, deleteData: true });
  expect(await uid()).not.toBe(first);
});

test('a release that Slipway did not install, with client-side apply as in Helm 3, is left alone until it is handed over', async () => {
  const chart = await shop('theirs', '2.0.0');
  await runHelm(tools.runner, {
    release: chart,
    args: ['install', 'shop', ...CHART_ARGUMENTS, '--create-namespace', '--server-side=false'],
    input: chart,
  });
  for (const operation of [applyRelease, uninstallRelease])
    expect(await failureOf(operation(tools, chart, LAMPS))).toMatchObject({ code: 'RELEASE_NOT_MANAGED' });
  const labels = { 'slipway.dev/managed': 'true' };
  await cluster.ask('PATCH', '/api/v1/namespaces/theirs/secrets/sh.helm.release.v1.shop.v1', { metadata: { labels } });
  await applyRelease(tools, chart, LAMPS);
  expect(await readRelease(tools.kube, chart)).toMatchObject({ revision: 2, managed: true, digest: chart.digest });
});
