import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createSet } from '../../../src/addons/apply.ts';
import { deleteInventory, readInventories } from '../../../src/addons/inventory.ts';
import { entriesIn, type ObjectSet } from '../../../src/addons/object-set.ts';
import { kustomizationSet, manifestsSet } from '../../../src/addons/user-addon.ts';
import { systemClock } from '../../../src/base/clock.ts';
import { sha256Of } from '../../../src/base/digest.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { parseManifests, type Manifests } from '../../../src/config/manifests.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Step } from '../../../src/engine/step.ts';
import { enabledBuiltIns, setOf, templateSets, textOf } from '../../../src/phases/addons/built-in.ts';
import { addonDiffs } from '../../../src/phases/addons/diffs.ts';
import { apiOn } from '../../../src/phases/addons/read.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { taskHandlers } from '../../../src/phases/context/tasks.ts';
import { readHealth } from '../../../src/addons/health.ts';
import { readAddonState } from '../../../src/addons/state.ts';
import { apply as playbook } from '../../../playbooks/apply.ts';
import { hollowCluster, type HollowCluster } from '../../helpers/hollow-cluster.ts';
import { contextOf } from '../../unit/phases/context.ts';

// The engine against a real API server. There are no controllers, so the tests write the status of workloads themselves.

let cluster: HollowCluster;
beforeAll(async () => void (cluster = await hollowCluster([])));
afterAll(() => cluster.stop());

async function kubectl(words: string, stdin = ''): Promise<string> {
  const { code, stdout, stderr } = await cluster.observer.run(`${KUBECTL} ${words}`, { stdin });
  if (code !== 0) throw new Error(stderr);
  return stdout;
}
const get = (path: string) => cluster.ask('GET', path).then(JSON.parse, () => undefined);
const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const JOBS = '/apis/batch/v1/namespaces/default/jobs';
const WEB = '/apis/apps/v1/namespaces/default/deployments/web';

const parse = (...documents: string[]): Manifests => parseManifests([{ path: 'a.yaml', text: documents.join('\n---\n') }]);
const manifests = (...documents: string[]): ObjectSet => manifestsSet(parse(...documents));

interface Options {
  deleteData?: boolean;
  /** Plans the built-in add-ons of this cluster file too. */
  spec?: string;
}

async function plan(sets: readonly ObjectSet[], { deleteData, spec }: Options = {}) {
  const read: Context = { ...contextOf(spec), deleteData, userAddons: sets.map((set) => ({ set, dependsOn: [], timeoutSeconds: 4 })) };
  const builtIn = spec === undefined ? [] : enabledBuiltIns(read).map((one) => setOf(read, one));
  const addonState = await readAddonState(apiOn(cluster.observer), { builtIn, templateSet: templateSets(read), user: read.userAddons });
  const context = { ...read, addonState };
  const made = makePlan(playbook, context, {});
  const isPlanned = ({ action, phase, id }: Step): boolean =>
    action.kind === 'local' &&
    (phase === 'user-manifests' || (spec !== undefined && /addons\/.*(access|coredns|metrics-server)$/.test(id)));
  const steps = made.steps.filter(isPlanned);
  return { context, steps, summaries: steps.map(({ summary }) => summary), diffs: addonDiffs({ ...made, steps }, context) };
}

async function apply(sets: readonly ObjectSet[], options: Options = {}): Promise<void> {
  const { context, steps } = await plan(sets, options);
  const handlers = taskHandlers(context, systemClock);
  const tools = { connect: async () => cluster.observer, each: [], progress() {}, warn() {}, signal: new AbortController().signal };
  for (const { action } of steps) if (action.kind === 'local') await handlers[action.task]!(action.parameters, tools);
}

const note = (name: string, text: string, namespace = 'default'): string =>
  `{ apiVersion: v1, kind: ConfigMap, metadata: { name: ${name}, namespace: ${namespace} }, data: { text: ${text} } }`;
const secret = (value: string): string => `{ apiVersion: v1, kind: Secret, metadata: { name: keys }, stringData: { key: ${value} } }`;
const job = (name: string, image: string, ttl = ''): string => `apiVersion: batch/v1
kind: Job
metadata: { name: ${name} }
spec: { suspend: true, ${ttl} template: { spec: { restartPolicy: Never, containers: [{ name: a, image: ${image} }] } } }`;
const web = (image: string, replicas = 0, more = ''): string => `apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: ${replicas}
  selector: { matchLabels: { app: web } }
  template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: web, image: ${image}, ${more} }] } }`;
const LAMPS = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: lamps.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { kind: Lamp, plural: lamps }
  versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]`;
const LAMP = '{ apiVersion: example.com/v1, kind: Lamp, metadata: { name: desk, namespace: shop } }';
const SHOP = '{ apiVersion: v1, kind: Namespace, metadata: { name: shop, namespace: stray } }';

describe('an add-on', () => {
  test('is applied in dependency order and once, and its data is pruned only with --delete-data', async () => {
    const shop = manifests(LAMP, note('a', 'one', 'shop'), LAMPS, SHOP);
    expect((await plan([shop])).diffs['cp-1/user-manifests/apply']).toContain('+ Lamp shop/desk');
    await apply([shop]);
    expect((await plan([shop])).steps).toEqual([]);
    expect((await plan([])).steps.flatMap(({ deletes }) => deletes)).toEqual([{ what: 'ConfigMap shop/a' }]);
    await apply([]);
    expect((await plan([])).steps).toEqual([]);
    expect(await get('/apis/example.com/v1/namespaces/shop/lamps/desk')).toBeDefined();
    await apply([], { deleteData: true });
    expect(await get('/apis/apiextensions.k8s.io/v1/customresourcedefinitions/lamps.example.com')).toBeUndefined();
    expect(await get('/api/v1/namespaces/kube-system/configmaps/slipway-addon-manifests')).toBeUndefined();
  });

  test('shows a diff without the values of Secrets, and is rolled back when an object is refused', async () => {
    await apply([manifests(note('a', 'one'), secret('hunter1'))]);
    const next = manifests(note('a', 'two'), secret('hunter2'), note('new', 'b'), `${web('a')}\ncolour: green`);
    const { diffs, steps } = await plan([next]);
    const diff = diffs['cp-1/user-manifests/apply']!;
    expect(diff).toMatch(/^ConfigMap default\/a\n@@\n data:\n- {2}text: one\n\+ {2}text: two\n[^]*\+ {2}key: \(hidden, changed\)/);
    expect(JSON.stringify([diffs, steps])).not.toMatch(new RegExp(`hunter|${btoa('hunter')}`));
    await expect(apply([next])).rejects.toMatchObject({
      code: 'ADDON_FAILED',
      message: expect.stringContaining('the change was rolled back'),
      evidence: expect.stringContaining('colour'),
    });
    expect([(await get(`${CONFIG_MAPS}/a`)).data, await get(`${CONFIG_MAPS}/new`)]).toEqual([{ text: 'one' }, undefined]);
    expect((await get('/api/v1/namespaces/default/secrets/keys')).data.key).toBe(btoa('hunter1'));
    await apply([]);
  });

  test('is rolled back when it does not become ready, and its health says so', async () => {
    const report = async (): Promise<unknown> => {
      const generation = (await get(WEB))?.metadata.generation;
      return generation && cluster.ask('PATCH', `${WEB}/status`, { status: { observedGeneration: generation } });
    };
    const controller = setInterval(() => void report().catch(() => {}), 200);
    try {
      await apply([manifests(web('good'))]);
      const before = (await get(WEB)).spec;
      await expect(apply([manifests(web('bad', 1, 'env: [{ name: A, value: b }]'))])).rejects.toMatchObject({
        code: 'ADDON_NOT_READY',
        message: expect.stringMatching(/Deployment web did not become ready; the change was rolled back$/),
        evidence: expect.stringContaining('0 of 1 pods are available'),
      });
      expect((await get(WEB)).spec).toEqual(before);
      const context = contextOf('  addons: { coredns: false, manifests: [a.yaml] }');
      const health = () => readHealth(apiOn(cluster.observer), context.cluster, templateSets(context));
      expect(await health()).toMatchObject([{ name: 'manifests', state: 'failed', objects: 1 }]);
      await apply([manifests(web('good'))]);
      expect(await health()).toMatchObject([{ state: 'healthy' }]);
    } finally {
      clearInterval(controller);
    }
    await apply([]);
  });

  test('does not run a finished Job again unless it changes, and names the remedy for an immutable field', async () => {
    const once = job('once', 'a', 'ttlSecondsAfterFinished: 0,');
    await apply([manifests(once, job('stays', 'a'), note('a', 'one'))]);
    await kubectl('delete job once --wait=false');
    await apply([manifests(once, job('stays', 'a'), note('a', 'two'))]);
    expect(await get(`${JOBS}/once`)).toBeUndefined();
    const error = await apply([manifests(once, job('stays', 'b'), note('a', 'two'))]).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      code: 'ADDON_IMMUTABLE',
      hint: expect.stringContaining('kubectl -n default delete job stays'),
      evidence: expect.stringMatching(/^.{1,200}field is immutable$/),
    });
    await apply([manifests(once.replace('image: a', 'image: b'))]);
    expect(await get(`${JOBS}/once`)).toBeDefined();
    await apply([]);
  });

  test('does not delete an object that moves to another add-on, or one that was only written into its inventory', async () => {
    await apply([manifests(note('moves', 'one'), note('a', 'one'))]);
    const { uid } = (await get(`${CONFIG_MAPS}/moves`)).metadata;
    await kubectl('create configmap precious');
    const inventory = '/api/v1/namespaces/kube-system/configmaps/slipway-addon-manifests';
    const objects = `${(await get(inventory)).data.objects}{"apiVersion":"v1","kind":"ConfigMap","name":"precious"}\n`;
    await cluster.ask('PATCH', inventory, { data: { objects } });
    await apply([kustomizationSet('prod', parse(note('moves', 'one')))]);
    expect([(await get(`${CONFIG_MAPS}/moves`)).metadata.uid, await get(`${CONFIG_MAPS}/a`)]).toEqual([uid, undefined]);
    expect(await get(`${CONFIG_MAPS}/precious`)).toBeDefined();
    await apply([]);
    expect(await get(`${CONFIG_MAPS}/moves`)).toBeUndefined();
  });

  test('may have more objects than one ConfigMap can list', async () => {
    const count = Number(process.env['SLIPWAY_TEST_OBJECTS'] ?? 1100);
    const many = manifests(...Array.from({ length: count }, (_, i) => note(`many-${i}`, 'a')));
    await apply([many]);
    const { steps, context } = await plan([many]);
    const { entries, stored } = context.addonState.inventories.get('manifests')!;
    expect([steps, entries.length, stored.shards > 1]).toEqual([[], count, true]);
    await apply([]);
    expect(await kubectl('get configmaps -A -o name')).not.toMatch(/many-|slipway-addon-manifests/);
  });
});

test('on a new cluster, a template counts as applied only if all of its objects were accepted', async () => {
  const api = apiOn(cluster.observer);
  const session = { ...api, progress() {}, waitUntil: (_: number, condition: () => Promise<boolean>) => condition() };
  const options = { summary: 'apply it', wait: 'none', timeoutSeconds: 1, retrySeconds: 1, now: '' } as const;
  const create = (name: string, text: string) =>
    createSet(session, { name, addon: name, source: 'built-in', entries: entriesIn(text), digest: 'new' }, options);

  await create('good', note('good', 'a'));
  await expect(create('bad', note('bad', 'a', 'nowhere'))).rejects.toMatchObject({ code: 'ADDON_FAILED' });

  const inventories = await readInventories(api.kube);
  expect(inventories.get('good')).toMatchObject({ digest: 'new', pending: false, entries: [{ name: 'good' }] });
  expect(inventories.get('bad')).toMatchObject({ digest: '', pending: true });
  expect(await get(`${CONFIG_MAPS}/good`)).toMatchObject({ data: { text: 'a' } });
  for (const name of ['good', 'bad']) await deleteInventory(api, inventories.get(name)!);
});

test('the inventories of earlier releases are migrated without a write to any object', async () => {
  const spec = '  addons: { metricsServer: true }';
  const context = contextOf(spec);
  const serverSide = (manager: string, text: string) =>
    kubectl(`apply --server-side --force-conflicts --field-manager=slipway-${manager} -f -`, text);
  const record = (name: string, data: object): string =>
    JSON.stringify({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name, namespace: 'kube-system', labels: { 'app.kubernetes.io/managed-by': 'slipway' } },
      data,
    });
  const templates = enabledBuiltIns(context).filter(({ template }) => ['access', 'coredns', 'metrics-server'].includes(template.name));
  for (const { template } of templates) {
    const text = textOf(context, template);
    await serverSide(template.name, `${text}\n---\n${record('slipway', { [template.name]: sha256Of(text) })}`);
  }
  const files = [note('old', 'one'), job('done', 'a', 'ttlSecondsAfterFinished: 0,')];
  const stubs = [note('old', 'one'), note('left', 'one'), files[1]!]
    .flatMap((text) => entriesIn(text))
    .map(({ object: { apiVersion, kind, ...metadata } }) => JSON.stringify({ apiVersion, kind, metadata }));
  const digest = sha256Of(`---\n${files.join('\n---\n')}\n`);
  await serverSide(
    'manifests',
    [files[0], note('left', 'one'), record('slipway-manifests', { digest, objects: stubs.join('\n') })].join('\n---\n'),
  );
  // A person's edit of unchanged manifests stays.
  await kubectl(`patch configmap old --patch '{"data":{"text":"edited"}}'`);
  const versions = (): Promise<string> =>
    kubectl('get configmap/old -o json').then(async (own) => own + (await kubectl('get deployments,services,clusterroles -A -o json')));
  const before = await versions();

  expect((await plan([manifests(...files)], { spec })).summaries).toEqual([
    ...['access', 'coredns', 'metrics-server', 'spec.addons.manifests'].map((name) => `migrate the inventory of ${name}`),
    'delete 1 object no longer in spec.addons.manifests',
  ]);
  const removal = (await plan([], { spec: '' })).steps.find(({ summary }) => summary === 'remove metrics-server');
  expect(removal!.deletes).toContainEqual({ what: 'Deployment kube-system/metrics-server' });
  await apply([manifests(...files)], { spec });
  expect([await versions(), await get(`${JOBS}/done`), await get(`${CONFIG_MAPS}/left`)]).toEqual([before, undefined, undefined]);
  expect((await plan([manifests(...files)], { spec })).steps).toEqual([]);
  expect(await kubectl('-n kube-system get configmaps -o name')).not.toContain('slipway-manifests');
  await apply([manifests(...files, note('more', 'a'))], { spec: '' });
  expect([await get(`${JOBS}/done`), await get('/apis/apps/v1/namespaces/kube-system/deployments/metrics-server')]).toEqual([
    undefined,
    undefined,
  ]);
});
