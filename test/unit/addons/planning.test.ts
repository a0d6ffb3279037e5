import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { liveObjects } from '../../../src/addons/live.ts';
import type { ObjectSet } from '../../../src/addons/object-set.ts';
import type { AddonState } from '../../../src/addons/state.ts';
import { kustomizationSet, refuseSharedObjects, type UserAddon } from '../../../src/addons/user-addon.ts';
import { parseManifests } from '../../../src/config/manifests.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import { execute } from '../../../src/engine/execute.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Step } from '../../../src/engine/step.ts';
import { addonDiffs } from '../../../src/phases/addons/diffs.ts';
import type { ApplyParameters } from '../../../src/phases/addons/tasks.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { userManifests } from '../../../src/phases/user-manifests.ts';
import { warnOfKeptData } from '../../../src/checks/guards/kept-data.ts';
import { builtInSets, liveOf, manifestsOf, stateAfter, userAddon } from '../../helpers/addon-state.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { contextOf } from '../phases/context.ts';
import { installed } from '../phases/installed.ts';

const SECRET = 'c2VjcmV0LXZhbHVl';
const object = (kind: string, name: string, { apiVersion = 'v1', namespace = '', rest = `data: { a: ${SECRET} }` } = {}): string =>
  `{ apiVersion: ${apiVersion}, kind: ${kind}, metadata: { name: ${name}${namespace && `, namespace: ${namespace}`} }, ${rest} }`;
const kustomization = (name: string, text: string): ObjectSet => kustomizationSet(name, parseManifests([{ path: name, text }]));

function planned(wanted: readonly ObjectSet[], addonState: AddonState, more: Partial<Context> = {}) {
  const context: Context = { ...contextOf(), userAddons: wanted.map((set) => userAddon(set)), addonState, ...more };
  const plan = makePlan({ phases: [userManifests] }, context, {});
  const warnings: EngineEvent[] = [];
  warnOfKeptData(context, { emit: (event) => void warnings.push(event) });
  const { steps } = plan;
  const deleted = steps.flatMap(({ deletes = [] }) => deletes.map(({ what }) => what));
  return {
    steps,
    warnings,
    deleted,
    summaries: steps.map(({ summary }) => summary),
    diff: Object.values(addonDiffs(plan, context)).join('\n'),
  };
}

describe('the manifests of the cluster file', () => {
  const secret = object('Secret', 'keys', { namespace: 'shop' });
  const shop = manifestsOf(object('Namespace', 'shop'), secret, object('ConfigMap', 'plain'));

  test('are applied by one control plane, and once', () => {
    expect(planned([shop], stateAfter([])).steps).toMatchObject([
      { id: 'cp-1/user-manifests/apply', summary: 'apply 3 objects of spec.addons.manifests' },
    ]);
    expect(planned([shop], stateAfter([shop])).steps).toEqual([]);
  });

  test('are left alone where they were not read, and where the control plane is outside the limit', () => {
    expect(planned([], stateAfter([shop]), { userAddons: undefined })).toMatchObject({ steps: [], warnings: [] });
    expect(planned([shop], stateAfter([]), { limit: ['w-1'] }).steps).toEqual([]);
  });

  test('are applied again when an object is gone, which is named', () => {
    const state = stateAfter([shop], (live) => (live.kind === 'Secret' ? undefined : live));
    expect(planned([shop], state)).toMatchObject({ steps: [{ reason: 'missing: Secret shop/keys' }], diff: '+ Secret shop/keys' });
  });

  test('have no content in a step, and no value of a Secret in a diff', () => {
    const next = manifestsOf(object('Namespace', 'shop'), secret.replace(`a: ${SECRET}`, 'a: bmV3, b: bmV3'), object('ConfigMap', 'plain'));
    const { steps, diff } = planned([next], stateAfter([shop]));
    expect(diff).toBe('Secret shop/keys\n@@\n data:\n-  a: (hidden)\n+  a: (hidden, changed)\n+  b: (hidden)\n metadata: {}');
    expect(JSON.stringify(steps)).not.toMatch(new RegExp(`${SECRET}|bmV3`));
  });

  test('overwrite an edit made with kubectl only when they are applied for another reason, and name it', () => {
    const owners = { 'slipway-manifests': { 'f:metadata': {} }, 'kubectl-edit': { 'f:data': { 'f:a': {} } } };
    const state = stateAfter([shop], (live) => (live.kind === 'ConfigMap' ? liveOf(live, owners) : live));
    expect(planned([shop], state).steps).toEqual([]);
    expect(planned([{ ...shop, digest: 'other' }], state).summaries).toEqual([
      'apply 3 objects of spec.addons.manifests, overwriting external changes: data.a of ConfigMap default/plain',
    ]);
  });

  test('may not share an object with another add-on', () => {
    expect(() => refuseSharedObjects([shop, kustomization('prod', secret)])).toThrow(
      'Secret shop/keys is defined in both spec.addons.manifests and the kustomization prod',
    );
  });
});

describe('an object that has left an add-on', () => {
  const left = (text: string, deleteData = false) => planned([], stateAfter([manifestsOf(text)]), { deleteData });

  test.each([
    ['v1', 'Namespace', ''],
    ['v1', 'PersistentVolumeClaim', ''],
    ['v1', 'PersistentVolume', ''],
    ['apiextensions.k8s.io/v1', 'CustomResourceDefinition', ''],
    ['postgresql.example.com/v1', 'Cluster', ''],
    ['snapshot.storage.k8s.io/v1', 'VolumeSnapshot', ''],
    ['apps/v1', 'StatefulSet', 'spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete } }'],
  ])('is kept and listed without --delete-data, and deleted with it: %s %s', (apiVersion, kind, rest) => {
    const text = object(kind, 'shop', { apiVersion, rest });
    const warning = { message: expect.stringMatching(new RegExp(`${kind} \\S*shop`)), hint: expect.stringContaining('--delete-data') };
    expect(left(text)).toMatchObject({ steps: [], warnings: [warning] });
    expect(left(text, true)).toMatchObject({ deleted: [expect.stringContaining('shop, with ')], warnings: [] });
  });

  test.each([
    ['v1', 'ConfigMap'],
    ['apps/v1', 'StatefulSet'],
    ['networking.k8s.io/v1', 'Ingress'],
  ])('is deleted when it holds no user data: %s %s', (apiVersion, kind) => {
    expect(left(object(kind, 'shop', { apiVersion }))).toMatchObject({ deleted: [`${kind} default/shop`], warnings: [] });
  });

  test('is deleted before its namespace', () => {
    const text = `${object('Namespace', 'shop')}\n---\n${object('Secret', 'keys', { namespace: 'shop' })}`;
    expect(left(text, true).deleted).toEqual(['Secret shop/keys', 'Namespace shop, with everything in it']);
  });

  test('stays unless the object itself shows that the add-on applied it', () => {
    const state = stateAfter([manifestsOf(object('ConfigMap', 'a'))], (live) => liveOf(live, { 'kubectl-create': {} }));
    expect(planned([], state)).toMatchObject({
      deleted: [],
      summaries: ['keep but stop tracking objects that spec.addons.manifests did not create: ConfigMap default/a'],
    });
  });

  test('stays in the inventory while its API is unavailable', () => {
    const set = manifestsOf(object('ConfigMap', 'a'));
    const live = liveObjects({ found: [], unknown: [set.entries[0]!.object] });
    expect(planned([], { ...stateAfter([set]), live }).steps).toEqual([]);
  });

  test.each([
    ['with the namespace default', object('ConfigMap', 'a'), object('ConfigMap', 'a', { namespace: 'default' })],
    ['in another version', object('Job', 'a', { apiVersion: 'batch/v1beta1' }), object('Job', 'a', { apiVersion: 'batch/v1' })],
    ['without a stray namespace', object('Namespace', 'a', { namespace: 'stray' }), object('Namespace', 'a')],
  ])('is not deleted when it is only written %s', (_, before, after) => {
    expect(planned([manifestsOf(after)], stateAfter([manifestsOf(before)]), { deleteData: true }).deleted).toEqual([]);
  });

  test('is not deleted when another add-on has it now', () => {
    const text = object('ConfigMap', 'a');
    expect(planned([kustomization('prod', text)], stateAfter([manifestsOf(text)])).deleted).toEqual([]);
  });

  test.each(['default', 'kube-system', 'shop'])('is not deleted when it is the needed Namespace %s', (name) => {
    const other = kustomization('prod', object('Secret', 'keys', { namespace: 'shop' }));
    expect(planned([other], stateAfter([manifestsOf(object('Namespace', name)), other]), { deleteData: true }).summaries).toEqual([
      `keep but stop tracking objects that left spec.addons.manifests and are still needed: Namespace ${name}`,
    ]);
  });

  test('is not deleted when it is the CRD of a wanted object', () => {
    const crd = (kind: string): string =>
      object('CustomResourceDefinition', 'a', {
        apiVersion: 'apiextensions.k8s.io/v1',
        rest: `spec: { group: example.com, names: { kind: ${kind} } }`,
      });
    const lamp = manifestsOf(object('Lamp', 'desk', { apiVersion: 'example.com/v1' }));
    const deleted = (kind: string): number => planned([lamp], stateAfter([manifestsOf(crd(kind))]), { deleteData: true }).deleted.length;
    expect([deleted('Lamp'), deleted('Desk')]).toEqual([0, 1]);
  });
});

describe('a broken add-on', () => {
  const [broken, good, dependent] = ['broken', 'good', 'dependent'].map((name) => kustomization(name, object('ConfigMap', name)));

  /** The sets that a run applies, where CoreDNS has a pending change and these sets fail. */
  async function applied(userAddons: readonly UserAddon[], failing: readonly string[]): Promise<string[]> {
    const { context: before } = installed(contextOf());
    const { cluster } = contextOf('  addons: { coredns: { replicas: 3 } }');
    const context = { ...before, cluster, userAddons, addonState: stateAfter(builtInSets(before)) };
    const plan = makePlan(apply, context, context.states);
    const steps = plan.steps.filter(({ action }) => action.kind === 'local');
    const among = ({ needs, ...step }: Step): Step => ({ ...step, needs: needs.filter((id) => steps.some((other) => other.id === id)) });
    const done: string[] = [];
    const handler = async (parameters: unknown): Promise<void> => {
      const { set } = parameters as ApplyParameters;
      if (failing.includes(set)) throw new Error('broken');
      done.push(set);
    };
    await execute(
      { ...plan, steps: steps.map(among) },
      {
        ...{ run: 'r', local: { 'apply-addon': handler }, materials: undefined as never, emit() {}, stopHost() {} },
        runner: async (host) => scriptedHost(host).on('', ''),
        stop: new AbortController().signal,
      },
    );
    return done.toSorted();
  }

  test('stops only those that depend on it', async () => {
    const all = [userAddon(broken!), userAddon(good!), userAddon(dependent!, { dependsOn: ['broken'] })];
    expect(await applied(all, ['kustomize.broken'])).toEqual(['coredns', 'kustomize.good']);
    expect(await applied(all, ['coredns'])).toEqual(['kustomize.broken', 'kustomize.dependent', 'kustomize.good']);
    expect(await applied([userAddon(good!), userAddon(dependent!, { dependsOn: ['coredns'] })], ['coredns'])).toEqual(['kustomize.good']);
  });

  test('is only a warning in an upgrade or a rotation, unless the cluster needs it', () => {
    const { steps } = makePlan(apply, { ...contextOf(), intent: { verb: 'rotate', advancing: new Set<never>() } }, {});
    const parametersOf = (name: string) =>
      (steps.find(({ id }) => id === `cp-1/addons/${name}`)!.action as { parameters: object }).parameters;
    expect(parametersOf('coredns')).toMatchObject({ optional: true, wait: 'none' });
    expect(parametersOf('access')).not.toHaveProperty('optional');
  });
});

describe('the order of pruning', () => {
  const needsOf = (steps, id) => steps.find((step) => step.id === `cp-1/user-manifests/${id}`).needs.map((need) => need.split('/').at(-1));

  test('an object that moves stays in its inventory until the other add-on has it', () => {
    const moving = object('ConfigMap', 'moves');
    const { steps } = planned([kustomization('prod', moving)], stateAfter([manifestsOf(moving)]));
    expect(needsOf(steps, 'prune')).toEqual(['apply-kustomize.prod']);
  });

  test('custom resources are deleted before another add-on, which may be their operator', () => {
    const operator = kustomization('operator', object('ConfigMap', 'operator'));
    const state = stateAfter([operator, manifestsOf(object('Lamp', 'desk', { apiVersion: 'example.com/v1' }))]);
    expect(needsOf(planned([], state, { deleteData: true }).steps, 'prune-kustomize.operator')).toEqual(['prune']);
  });
});

describe('while no node can run pods', () => {
  const web = userAddon(manifestsOf(object('ConfigMap', 'web')));
  const chart = userAddon({ ...kustomization('shop', object('ConfigMap', 'shop')), source: 'chart' }, { chart: { chart: {} } });
  const cni = userAddon(kustomization('cni', object('Pod', 'cni', { rest: 'spec: { hostNetwork: true }' })));
  const { cluster } = contextOf('  network: { provider: none }');
  const waits = (userAddons, more) =>
    planned([], stateAfter([]), { userAddons, ...more }).steps.map(({ action }) => action.parameters.wait);

  test.each([
    ['without a worker', { limit: ['cp-1'] }],
    ['without a pod network', { cluster }],
  ])('manifests are not awaited and charts are deferred: %s', (_, more) => expect(waits([web, chart], more)).toEqual(['none']));

  test('an add-on that may bring the pod network is awaited with all others', () => {
    expect(waits([web, cni], { cluster })).toEqual(['all', 'all']);
  });
});
