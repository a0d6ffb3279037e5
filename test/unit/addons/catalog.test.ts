import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { parseAllDocuments } from 'yaml';
import { allowDeleteHooks, prepareNamespace, waitForResources } from '../../../src/addons/charts/catalog.ts';
import type { LoadedChart } from '../../../src/addons/charts/chart.ts';
import type { Release } from '../../../src/addons/charts/history.ts';
import { readValues } from '../../../src/addons/charts/load.ts';
import { objectsIn } from '../../../src/addons/charts/objects.ts';
import { canonical, evidenceOf } from '../../../src/addons/charts/values.ts';
import { readHealth } from '../../../src/addons/health.ts';
import { configMapsOf, emptyInventory, inventoriesIn, type Inventory } from '../../../src/addons/inventory.ts';
import type { AddonState } from '../../../src/addons/state.ts';
import { chartSet, type UserAddon } from '../../../src/addons/user-addon.ts';
import type { SlipwayErrors } from '../../../src/base/errors.ts';
import { refuseRemovingStorage, refuseUnmetPrerequisites } from '../../../src/checks/guards/catalog.ts';
import { addonsText } from '../../../src/cli/result/addons-text.ts';
import type { ChartConfig } from '../../../src/config/addon-sources.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Step } from '../../../src/engine/step.ts';
import { resources } from '../../../src/kube/resources.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { userManifests } from '../../../src/phases/user-manifests.ts';
import { stateAfter } from '../../helpers/addon-state.ts';
import { contextOf } from '../phases/context.ts';
import { clusterOf } from '../preflight/hosts.ts';

const CLAIM = '{ apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: data }, spec: {} }';
const SEARCH = '{ apiVersion: elasticsearch.k8s.elastic.co/v1, kind: Elasticsearch, metadata: { name: search } }';
const GRAFANA = 'grafana: { values: { adminPassword: hunter2 } }';

const configOf = (addons: string): ChartConfig => clusterOf(`  addons: { ${addons} }`).addons.charts.at(-1)!;

function loaded(config: ChartConfig, text = ''): LoadedChart {
  const content = { digest: 'digest', archive: Buffer.alloc(0), values: readValues(config), objects: objectsIn(text, 'test'), crds: [] };
  return { ...config, ...content, chart: { name: config.name, version: '1.0.0' } };
}

/** Three fresh hosts. `rendered` has the objects by release. */
function contextWith(addons: string, rendered: Record<string, string> = {}): Context {
  const context = contextOf(`  addons: { ${addons} }`);
  const userAddons = context.cluster.addons.charts.map((config): UserAddon => {
    const chart = loaded(config, rendered[config.name]);
    return { set: chartSet(chart), dependsOn: config.dependsOn, timeoutSeconds: 60, chart };
  });
  return { ...context, userAddons, addonState: { ...stateAfter([]), api: 'unavailable' } };
}

const stepsOf = (context: Context): readonly Step[] => makePlan({ phases: [userManifests] }, context, {}).steps;

const inventoryOf = (catalog?: string): Inventory => ({
  ...emptyInventory({ name: 'chart.longhorn-system.longhorn', addon: 'longhorn', source: 'chart' }),
  ...{ namespace: 'longhorn-system', digest: 'digest', catalog },
});

const stateWith = (inventory: Inventory): AddonState => ({
  ...stateAfter([]),
  inventories: new Map([[inventory.name, inventory]]),
  releases: new Map([[inventory.name, { status: 'deployed', managed: true, objects: () => [] } as unknown as Release]]),
});

describe('values', () => {
  test('reach Helm as defaults, file and inline values, and the file may hold a required one', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'slipway-catalog-'));
    try {
      const file = join(directory, 'v.yaml');
      const config = configOf(`grafana: { valuesFile: ${file}, values: { a: 1 } }`);
      await writeFile(file, 'adminPassword: ""');
      expect(() => readValues(config)).toThrow(expect.objectContaining({ code: 'CHART_INVALID', where: { file } }));
      await writeFile(file, 'adminPassword: hunter2');
      const documents = parseAllDocuments(readValues(config).text).map((document): unknown => document.toJS());
      expect(documents).toEqual([config.catalog!.defaults, { adminPassword: 'hunter2' }, { a: 1 }]);
    } finally {
      await rm(directory, { recursive: true });
    }
  });

  test('count for the digest with their defaults, and as before for other charts', () => {
    expect(canonical(readValues(configOf('openebs: true')))).not.toBe(canonical(readValues(configOf('openebs: { defaultClass: false }'))));
    expect(canonical(readValues(configOf('charts: [{ name: shop, chart: shop, values: { a: 1 } }]')))).toBe('[{"a":1}]');
  });

  test('are hidden in errors, except for the defaults', () => {
    expect(evidenceOf('Recreate hunter2', readValues(configOf(GRAFANA)))).toBe('Recreate ***');
  });
});

describe('the plan', () => {
  test('says that an entry is not tested, and that it allows privileged pods', () => {
    expect(stepsOf(contextWith('openebs: true, headlamp: true')).map(({ summary }) => summary)).toEqual([
      'install openebs 1.0.0 as the Helm release openebs/openebs, and allow privileged pods in its namespace (not tested on hosts)',
      'install headlamp 1.0.0 as the Helm release headlamp/headlamp (not tested on hosts)',
    ]);
  });

  test('installs storage before the entries that claim it, unless dependsOn says otherwise', () => {
    const needs = (storage: string): unknown =>
      stepsOf(contextWith(`openebs: ${storage}, ${GRAFANA}`, { grafana: CLAIM })).find(({ id }) => id.endsWith('grafana'))!.needs;
    const openebs = 'cp-1/user-manifests/apply-chart.openebs.openebs';
    expect(needs('true')).toContain(openebs);
    expect(needs('{ dependsOn: [grafana] }')).not.toContain(openebs);
  });
});

describe('prerequisites', () => {
  /** Every host is a shell on this machine, in which `functions` replace commands. */
  async function refusals(context: Context, functions = ''): Promise<string[]> {
    const runner = async () => ({ run: (script: string) => execa('/bin/sh', ['-c', `PATH=/nonexistent\n${functions}\n${script}`]) });
    try {
      await refuseUnmetPrerequisites(stepsOf(context), context, { runner } as never);
      return [];
    } catch (error) {
      expect(error).toMatchObject({ code: 'ADDON_PREREQUISITE', category: 'refused' });
      const { errors = [error as SlipwayErrors] } = error as Partial<SlipwayErrors>;
      return errors.map(({ where, message }) => `${where.host ?? 'cluster'}: ${message}`);
    }
  }
  const having = (...commands: string[]): string => commands.map((command) => `${command}() { :; }`).join('\n');
  const TOOLS = ['bash', 'curl', 'findmnt', 'blkid', 'modprobe'];

  test('of the hosts are tested on every worker', async () => {
    const context = contextWith('longhorn: { replicas: 2 }');
    expect(await refusals(context, having(...TOOLS, 'iscsiadm', 'systemctl'))).toEqual([]);
    expect(await refusals(context, having(...TOOLS))).toEqual(
      ['w-1', 'w-2'].flatMap((host) => [
        `${host}: spec.addons.longhorn needs the command iscsiadm`,
        `${host}: spec.addons.longhorn needs the service iscsid to be running`,
      ]),
    );
  });

  test('include the number of workers, and disks on their own hosts', async () => {
    expect(await refusals(contextWith('rookCeph: { disks: { w-2: [/dev/null] } }'), having('modprobe'))).toEqual([
      'cluster: spec.addons.rookCeph needs 3 workers, and the cluster has 2',
      'w-2: spec.addons.rookCeph needs /dev/null to be a disk without a file system or partitions',
    ]);
  });

  test('of an installed entry are tested only on workers that join', async () => {
    const context = { ...contextWith('longhorn: true'), addonState: stateWith(inventoryOf('longhorn')) };
    const facts = { ...context.facts, 'w-1': { ...context.facts['w-1']!, cluster: { name: 'prod' } } };
    expect(await refusals({ ...context, facts }, having(...TOOLS, 'systemctl'))).toEqual([
      'w-2: spec.addons.longhorn needs the command iscsiadm',
    ]);
  });

  test('include the host ports of the rendered pods', async () => {
    const pod = '{ apiVersion: v1, kind: Pod, metadata: { name: a }, spec: { containers: [{ ports: [{ hostPort: 80 }] }] } }';
    const context = contextWith('haproxyIngress: true', { 'haproxy-ingress': pod });
    const listening = [{ protocol: 'tcp', address: '*', port: 80, process: 'apache2' } as const];
    const facts = { ...context.facts, 'w-1': { ...context.facts['w-1']!, listening } };
    expect(await refusals({ ...context, facts })).toEqual(['w-1: spec.addons.haproxyIngress needs port 80, which apache2 uses']);
  });

  test.each([
    [GRAFANA, CLAIM, ['cluster: spec.addons.grafana needs a default StorageClass']],
    [GRAFANA, CLAIM.replace('{} }', '{ storageClassName: fast } }'), []],
    [`${GRAFANA}, openebs: true`, CLAIM, []],
    ['grafana: { values: { adminPassword: x }, dependsOn: [nfs] }, charts: [{ name: nfs, chart: nfs }]', CLAIM, []],
  ])('include a default StorageClass for claims without a class: %s, %s', async (addons, grafana, expected) => {
    expect(await refusals(contextWith(addons, { grafana }))).toEqual(expected);
  });
});

describe('removing a storage system', () => {
  const removal = (inventory: Inventory, deleteData: boolean) => (): void => {
    const context = { ...contextWith(''), addonState: stateWith(inventory), deleteData };
    refuseRemovingStorage(stepsOf(context), context);
  };

  test('needs --delete-data, unless the chart was the user’s own', () => {
    const stored = inventoriesIn(configMapsOf(inventoryOf('longhorn'))).get(inventoryOf().name)!;
    expect(removal(stored, false)).toThrow(expect.objectContaining({ code: 'REMOVE_STRANDS_DATA' }));
    expect(removal(stored, true)).not.toThrow();
    expect(removal(inventoryOf(), false)).not.toThrow();
  });

  test('confirms and runs a destructive hook only with --delete-data', async () => {
    const patches: unknown[] = [];
    const kube = { patch: async (...call: unknown[]) => void patches.push(call) } as never;
    expect(await allowDeleteHooks(kube, inventoryOf('longhorn'), false)).toBe(false);
    expect(await allowDeleteHooks(kube, inventoryOf(), false)).toBe(true);
    expect(patches).toEqual([]);
    expect(await allowDeleteHooks(kube, inventoryOf('longhorn'), true)).toBe(true);
    expect(patches).toMatchObject([[{ namespace: 'longhorn-system', name: 'deleting-confirmation-flag' }, { value: 'true' }]]);
  });
});

test('only the namespaces of privileged entries are labeled', async () => {
  const applied: unknown[] = [];
  const kube = { apply: async (objects: unknown[]) => applied.push(...objects) } as never;
  for (const entry of ['openebs: true', 'headlamp: true']) await prepareNamespace(kube, loaded(configOf(entry)));
  expect(applied).toMatchObject([{ metadata: { name: 'openebs', labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } }]);
});

describe('the health of a custom resource', () => {
  const chart = loaded(configOf('elasticsearch: true'), SEARCH);
  const set = chartSet(chart);
  const objectsWith = (health: string): object => ({
    read: async () => ({ found: [{ ...(JSON.parse(set.entries[0]!.json) as object), status: { health } }], unknown: [] }),
  });

  test('is awaited', async () => {
    const waitUntil = (_: number, condition: () => Promise<boolean>): Promise<boolean> => condition();
    const wait = (health: string): Promise<void> =>
      waitForResources({ objects: objectsWith(health), waitUntil, progress: () => undefined } as never, set, chart);
    await expect(wait('yellow')).resolves.toBeUndefined();
    await expect(wait('red')).rejects.toMatchObject({
      code: 'ADDON_NOT_READY',
      evidence: expect.stringContaining('status.health is "red"'),
    });
  });

  test('is listed, with the note', async () => {
    const stored = configMapsOf({ ...emptyInventory(set), entries: set.entries.map(({ object }) => object) });
    const kube = { list: async (resource: unknown) => (resource === resources.configMaps ? stored : []) };
    const addons = await readHealth(
      { kube, objects: objectsWith('red') } as never,
      clusterOf('  addons: { elasticsearch: true }'),
      () => undefined,
    );
    expect(addons.at(-1)).toMatchObject({
      name: 'elasticsearch',
      state: 'unhealthy',
      catalog: 'elasticsearch',
      note: 'not tested on hosts',
    });
    expect(addonsText(addons, 120)).toMatch(/^eck-operator +chart +0 +not-installed +not tested on hosts$/m);
    expect(addonsText(addons.slice(0, 1), 120)).not.toContain('NOTE');
  });
});
