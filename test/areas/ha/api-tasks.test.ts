// API tasks against a real etcd, API server and kubectl. There are no kubelets or controllers: a test does their part while a task pauses.
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { ETCDCTL } from '../../../src/components/etcd.ts';
import type { Action } from '../../../src/engine/step.ts';
import { cordonNodes, uncordonNode } from '../../../src/phases/tasks/cordon.ts';
import { drainNode, type DrainParameters } from '../../../src/phases/tasks/drain.ts';
import { setNodeSettings, type NodeSettingsChange } from '../../../src/phases/tasks/node-settings.ts';
import { reencrypt } from '../../../src/phases/tasks/reencrypt.ts';
import { deleteNode, readmitNodes, removeRestoredNodes } from '../../../src/phases/tasks/remove-node.ts';
import { restartRestoredServices } from '../../../src/phases/tasks/services.ts';
import { republishTrustedCas } from '../../../src/phases/tasks/trusted-cas.ts';
import { deleteVolumes } from '../../../src/phases/tasks/volumes.ts';
import type { Runner } from '../../../src/remote/runner.ts';
import { CORDONED, NODES_RECORD, REMOVED } from '../../../src/view/nodes.ts';
import { programOf } from '../../helpers/binaries.ts';
import { hollowCluster, readiness, type HollowCluster } from '../../helpers/hollow-cluster.ts';
import { runTask, type TaskRun } from '../../helpers/run-task.ts';
import { NEW } from '../../helpers/versions.ts';
import { contextOf } from '../../unit/phases/context.ts';

const context = contextOf();
const PODS = '/api/v1/namespaces/default/pods';
const BUDGETS = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
const CONFIG_MAPS = '/api/v1/namespaces/kube-system/configmaps';

let hollow: HollowCluster;
beforeAll(async () => {
  hollow = await hollowCluster([]);
  await hollow.ask('POST', '/api/v1/namespaces/default/serviceaccounts', { metadata: { name: 'default' } });
});
afterAll(() => hollow.stop());

const run = (action: Action, options: Partial<TaskRun> = {}) => runTask(action, { context, runner: hollow.observer, ...options });
const read = async (path: string) => JSON.parse(await hollow.ask('GET', path));
const node = (name: string) => read(`/api/v1/nodes/${name}`);
const recorded = async () => (await read(`${CONFIG_MAPS}/${NODES_RECORD}`)).data;
const addNode = (name: string, { metadata = {}, ...rest }: { metadata?: object; spec?: object; status?: object } = {}) =>
  hollow.ask('POST', '/api/v1/nodes', { metadata: { name, ...metadata }, ...rest });
const podsOn = async (name: string): Promise<{ metadata: { name: string; deletionGracePeriodSeconds?: number } }[]> =>
  (await read(`${PODS}?fieldSelector=spec.nodeName=${name}`)).items;
const podNames = async (name: string) => (await podsOn(name)).map(({ metadata }) => metadata.name);

async function addPod(name: string, nodeName: string, { kind = 'ReplicaSet', phase = 'Running', metadata = {} } = {}): Promise<void> {
  const ownerReferences = kind === '' ? [] : [{ apiVersion: 'apps/v1', kind, name, uid: name, controller: true }];
  const spec = { nodeName, containers: [{ name, image: 'pause' }] };
  await hollow.ask('POST', PODS, { metadata: { name, labels: { on: nodeName }, ownerReferences, ...metadata }, spec });
  await hollow.ask('PATCH', `${PODS}/${name}/status`, { status: { ...readiness('True'), phase } });
}

const allow = (name: string, disruptionsAllowed: number) =>
  hollow.ask('PATCH', `${BUDGETS}/${name}/status`, {
    status: { observedGeneration: 1, disruptionsAllowed, currentHealthy: 1 + disruptionsAllowed, desiredHealthy: 1, expectedPods: 3 },
  });

async function addBudget(name: string, nodeName: string, allowed = 0): Promise<void> {
  const selector = { matchExpressions: [{ key: 'on', operator: 'In', values: [nodeName] }] };
  await hollow.ask('POST', BUDGETS, { metadata: { name }, spec: { minAvailable: 1, selector } });
  await allow(name, allowed);
}

/** What the node's kubelet does with terminating pods. */
const kubeletOf = (name: string) => async () => {
  for (const { metadata } of await podsOn(name))
    if (metadata.deletionGracePeriodSeconds !== undefined) await hollow.ask('DELETE', `${PODS}/${metadata.name}?gracePeriodSeconds=0`);
};

describe('labels and taints', () => {
  const settings = (change: Partial<NodeSettingsChange>, ...each: string[]): Action =>
    setNodeSettings.action({ labels: {}, taints: { set: [] }, managed: 'a', keepRecorded: false, ...change }, { each });
  const gpu = { key: 'gpu', value: 'yes', effect: 'NoSchedule' };

  test('are set, replaced and removed without touching others, also on a node that registers late', async () => {
    const foreign = { key: 'foreign', effect: 'NoExecute', timeAdded: '2026-01-01T00:00:00Z' };
    const taints = [foreign, { ...gpu, value: 'no' }, { key: 'old', effect: 'NoSchedule' }];
    await addNode('s-1', { metadata: { labels: { old: '', foreign: 'x' } }, spec: { taints } });
    await addNode('s-2');
    await hollow.ask('PATCH', '/api/v1/nodes/s-2', { spec: { taints: null } });
    const action = settings({ labels: { a: '', old: null }, taints: { set: [gpu], remove: ['old:NoSchedule'] } }, 's-1', 's-2', 's-3');
    await run(action, { meanwhile: () => addNode('s-3') });
    const first = await node('s-1');
    expect(first.metadata.labels).toEqual({ a: '', foreign: 'x' });
    expect(first.spec.taints).toEqual([foreign, expect.objectContaining({ key: 'node.kubernetes.io/not-ready' }), gpu]);
    expect((await node('s-2')).spec.taints).toEqual([gpu]);
    expect((await node('s-3')).spec.taints).toContainEqual(gpu);
    expect(await recorded()).toEqual({ 's-1': 'a', 's-2': 'a', 's-3': 'a' });
  });

  test('keep a taint that a controller adds between the read and the write', async () => {
    const raced = { key: 'raced', effect: 'NoSchedule' };
    let hasRaced = false;
    const runner: Runner = {
      ...hollow.observer,
      async run(script, options) {
        if (script.includes('/spec/taints') && !hasRaced)
          await hollow.ask('PATCH', '/api/v1/nodes/s-2', { spec: { taints: [gpu, raced] } });
        hasRaced ||= script.includes('/spec/taints');
        return hollow.observer.run(script, options);
      },
    };
    await run(settings({ taints: { set: [], remove: ['gpu:NoSchedule'] } }, 's-2'), { runner });
    expect((await node('s-2')).spec.taints).toEqual([raced]);
  });

  test('do not overwrite a record that the plan could not read', async () => {
    await addNode('s-4');
    await run(settings({ managed: 'b', keepRecorded: true }, 's-1', 's-4'));
    expect(await recorded()).toMatchObject({ 's-1': 'a', 's-4': 'b' });
  });

  test('name a node that never registers', async () => {
    await expect(run(settings({}, 'absent'), { speed: 400 })).rejects.toThrow('absent: not registered');
  });
});

describe('a drain', () => {
  const drain = (name: string, options: Partial<DrainParameters> = {}): Action =>
    drainNode.action({ node: name, force: false, timeout: 60, kubelet: true, ...options });

  test('evicts all but DaemonSet pods as their budget allows, ignores replacements, and is undone by the uncordon', async () => {
    await addNode('d-1');
    for (const name of ['web-1', 'web-2']) await addPod(name, 'd-1');
    await addPod('agent', 'd-1', { kind: 'DaemonSet' });
    await addPod('job', 'd-1', { kind: '', phase: 'Succeeded' });
    await addBudget('web', 'd-1', 1);
    const shown: string[] = [];
    const meanwhile = async (): Promise<void> => {
      await kubeletOf('d-1')();
      await allow('web', 1);
      if (!(await podNames('d-1')).includes('tolerant')) await addPod('tolerant', 'd-1');
    };
    await run(drain('d-1', { reason: 'upgrade' }), { meanwhile, speed: 10, progress: (text) => shown.push(text) });
    expect(await podNames('d-1')).toEqual(['agent', 'tolerant']);
    expect(shown[0]).toMatch(/^default\/web-2 cannot be evicted: the PodDisruptionBudget web requires 1 healthy pods/);
    expect(await node('d-1')).toMatchObject({ metadata: { annotations: { [CORDONED]: 'upgrade' } }, spec: { unschedulable: true } });
    await run(uncordonNode.action({ node: 'd-1' }));
    const { metadata, spec } = await node('d-1');
    expect([metadata.annotations, spec.unschedulable]).toEqual([undefined, undefined]);
  });

  test("leaves an administrator's cordon in place", async () => {
    await addNode('d-2');
    await run(cordonNodes.action({}, { each: ['d-2'] }));
    await run(drain('d-2', { reason: 'upgrade' }));
    await run(uncordonNode.action({ node: 'd-2' }));
    expect((await node('d-2')).spec.unschedulable).toBe(true);
  });

  test('evicts nothing while a pod has no controller, and with --force deletes it despite a budget', async () => {
    await addNode('d-3');
    await addPod('bare', 'd-3', { kind: '' });
    await addPod('held', 'd-3');
    await addBudget('held', 'd-3');
    await expect(run(drain('d-3'))).rejects.toMatchObject({
      code: 'DRAIN_FAILED',
      message: 'could not cordon and drain d-3',
      evidence:
        'default/held cannot be evicted: the PodDisruptionBudget held requires 1 healthy pods, and has 1\n' +
        'default/bare has no controller to recreate it on another node',
      hint: expect.stringMatching(
        /^d-3 stays cordoned, and nothing else was done to it: .*PodDisruptionBudgets.*--force.*kubectl uncordon d-3/,
      ),
    });
    expect((await podsOn('d-3')).map(({ metadata }) => metadata.deletionGracePeriodSeconds)).toEqual([undefined, undefined]);
    await run(drain('d-3', { force: true }), { meanwhile: kubeletOf('d-3') });
    expect(await podNames('d-3')).toEqual([]);
  });

  test('gives up at once on a pod under two budgets', async () => {
    await addNode('d-4');
    await addPod('twice', 'd-4');
    for (const name of ['one', 'two']) await addBudget(name, 'd-4', 1);
    await expect(run(drain('d-4'), { meanwhile: () => Promise.reject(new Error('it waited')) })).rejects.toMatchObject({
      evidence: expect.stringMatching(/^default\/twice has more than one PodDisruptionBudget/),
      hint: expect.stringMatching(/give each pod only one PodDisruptionBudget.*--force/),
    });
  });

  test('names slow pods and finalizers when its time is over, and --force stops waiting for them', async () => {
    await addNode('d-5');
    await addPod('slow', 'd-5');
    await addPod('kept', 'd-5', { phase: 'Succeeded', metadata: { finalizers: ['example.com/gone'] } });
    await expect(run(drain('d-5'), { speed: 120 })).rejects.toMatchObject({
      evidence: expect.stringMatching(
        /^default\/slow should have terminated by \S+, but still exists\ndefault\/kept has terminated, but is held by its finalizers: example.com\/gone$/,
      ),
      hint: expect.stringMatching(/give them longer.*remove those finalizers.*--force, which waits only half a minute/),
    });
    await run(drain('d-5', { force: true, timeout: 300 }), { speed: 140 });
  });

  test('without a kubelet keeps the grace period for an upgrade, and shortens it for a removal', async () => {
    await addNode('d-6');
    await addPod('lost', 'd-6');
    await expect(run(drain('d-6', { kubelet: false, reason: 'upgrade', timeout: 1 }), { speed: 2 })).rejects.toMatchObject({
      evidence: expect.stringMatching(/^default\/lost may still run on a node that is not ready; its grace period ends at/),
      hint: expect.stringMatching(/: wait until their grace period ends, .*--force, which gives them one second/),
    });
    await run(drain('d-6', { kubelet: false, timeout: 20 }), { speed: 10 });
    expect(await podsOn('d-6')).toMatchObject([{ metadata: { deletionGracePeriodSeconds: 1 } }]);
  });

  test('stops at Ctrl-C', async () => {
    const stop = new AbortController();
    await expect(run(drain('d-5'), { signal: stop.signal, meanwhile: async () => stop.abort() })).rejects.toMatchObject({
      code: 'ABORTED',
    });
  });
});

describe('the removal', () => {
  test('of a dead node blocks its kubelet, has its volumes detached, deletes its pods, and can be repeated', async () => {
    await addNode('r-1', { status: { volumesAttached: [{ name: 'disk', devicePath: '' }] } });
    await addPod('db', 'r-1');
    const meanwhile = async (): Promise<void> => {
      expect((await node('r-1')).spec.taints).toContainEqual(expect.objectContaining({ key: 'node.kubernetes.io/out-of-service' }));
      await hollow.ask('PATCH', '/api/v1/nodes/r-1/status', { status: { volumesAttached: null } });
    };
    await run(deleteNode.action({ node: 'r-1', dead: true }), { meanwhile });
    await run(deleteNode.action({ node: 'r-1', dead: true }));
    await expect(node('r-1')).rejects.toThrow('NotFound');
    expect([await podNames('r-1'), (await recorded())['r-1']]).toEqual([[], REMOVED]);
    const policy = await read('/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/slipway-removed-hosts');
    expect(policy.spec.validations[0].expression).toContain(REMOVED);
    await run(readmitNodes.action({ nodes: ['r-1'] }));
    expect(await recorded()).not.toHaveProperty('r-1');
    expect.assertions(5);
  });

  test('names the finalizer that holds a node', async () => {
    await addNode('r-2', { metadata: { finalizers: ['example.com/held'] } });
    await expect(run(deleteNode.action({ node: 'r-2', dead: false }), { speed: 240 })).rejects.toMatchObject({
      evidence: expect.stringMatching(/held by its finalizers: example.com\/held\n.*kubectl patch node r-2/),
    });
  });

  test('is repeated after a restore, whether or not the restored data has the node', async () => {
    await addNode('r-3');
    await addPod('restored', 'r-3');
    await run(removeRestoredNodes.action({ nodes: ['r-3', 'r-4'], optional: false }));
    await expect(node('r-3')).rejects.toThrow('NotFound');
    expect(await podNames('r-3')).toEqual([]);
    expect(await recorded()).toMatchObject({ 'r-3': REMOVED, 'r-4': REMOVED });
  });

  test('of a volume tolerates a claim that is already gone', async () => {
    const spec = { capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/disk' } };
    await hollow.ask('POST', '/api/v1/persistentvolumes', { metadata: { name: 'disk' }, spec });
    await run(deleteVolumes.action({ volumes: [{ name: 'disk', claim: { namespace: 'default', name: 'gone' } }] }));
    expect((await read('/api/v1/persistentvolumes/disk')).metadata).toHaveProperty('deletionTimestamp');
  });
});

test("after a restore, Slipway's Deployments are restarted even if departed nodes never turn unknown", async () => {
  const deployments = '/apis/apps/v1/namespaces/kube-system/deployments';
  for (const name of ['slipway', 'helm']) {
    const labels = { 'app.kubernetes.io/managed-by': name };
    const template = { metadata: { labels }, spec: { containers: [{ name, image: 'pause' }] } };
    await hollow.ask('POST', deployments, { metadata: { name, labels }, spec: { selector: { matchLabels: labels }, template } });
  }
  await run(restartRestoredServices.action({ republish: false }), { speed: 180 });
  expect((await read(deployments)).items).toMatchObject([{ metadata: { name: 'helm', generation: 1 } }, { metadata: { generation: 2 } }]);
});

describe('the CAs for extension API servers', () => {
  const name = 'extension-apiserver-authentication';
  const pem = (body: string): string => `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`;
  const withFiles = (): Runner => ({
    ...hollow.observer,
    run: (script, options) => hollow.observer.run(script.startsWith('cat ') ? `echo '${pem('MIIBcur\r\nrent')}'` : script, options),
  });
  const publish = async (certificates: string): Promise<void> => {
    const object = { metadata: { name }, data: { 'requestheader-client-ca-file': certificates } };
    await hollow.ask('POST', CONFIG_MAPS, object).catch(() => hollow.ask('PATCH', `${CONFIG_MAPS}/${name}`, object));
  };
  const stale = pem('MIIB\ncurrent') + pem('MIIB\nprevious');

  test('are deleted until they lack the previous CA', async () => {
    await publish(stale);
    const { uid } = (await read(`${CONFIG_MAPS}/${name}`)).metadata;
    await run(republishTrustedCas.action({}), { runner: withFiles(), meanwhile: () => publish(pem('MIIB\ncurrent')) });
    expect((await read(`${CONFIG_MAPS}/${name}`)).metadata.uid).not.toBe(uid);
  });

  test("fail the step if an API server keeps the previous CA, unless the file is the user's", async () => {
    await publish(stale);
    const options = { runner: withFiles(), meanwhile: () => publish(stale), speed: 60 };
    await expect(run(republishTrustedCas.action({}), options)).rejects.toThrow(
      /still trusts a CA that \S+front-proxy-ca.crt does not have/,
    );
    const components = { 'kube-apiserver': { args: { 'requestheader-client-ca-file': '/etc/own.crt' } } };
    await run(republishTrustedCas.action({}), { ...options, context: { ...context, cluster: { ...context.cluster, components } } });
  });
});

describe('a key rotation', () => {
  // The API server reads objects that are stored as JSON and writes them back as Protobuf, as it does with another key.
  const previous = '{"apiVersion"';
  let runner: Runner;
  let etcdctl: string[];
  beforeAll(async () => {
    etcdctl = [await programOf('etcd', 'etcdctl', NEW), `--endpoints=${hollow.etcdUrl}`];
    runner = { ...hollow.observer, run: (script, options) => hollow.observer.run(script.replace(ETCDCTL, etcdctl.join(' ')), options) };
  });

  async function store(namespace: string, names: readonly string[], key = 'password'): Promise<void> {
    const puts = names.map((name) => {
      const secret = {
        apiVersion: 'v1',
        kind: 'Secret',
        type: 'Opaque',
        metadata: { namespace, name, uid: name },
        data: { [key]: btoa('hunter2') },
      };
      return `put /registry/secrets/${namespace}/${name} ${JSON.stringify(JSON.stringify(secret))}`;
    });
    await execa(etcdctl[0]!, [etcdctl[1]!, 'txn'], { input: `\n${puts.join('\n')}\n\n\n` });
  }

  test('rewrites every object of the previous key, across pages, with a few processes', async () => {
    for (const namespace of ['default', 'kube-system'])
      await store(
        namespace,
        Array.from({ length: 120 }, (_, i) => `secret-${i}`),
      );
    const before = runner.stats.roundTrips;
    await run(reencrypt.action({ previous }), { runner });
    expect(runner.stats.roundTrips - before).toBeLessThanOrEqual(10);
    const { stdout } = await execa(etcdctl[0]!, [etcdctl[1]!, 'get', '--prefix', '/registry/secrets/']);
    expect([stdout.includes(previous), stdout.split('hunter2').length - 1]).toEqual([false, 240]);
  });

  test('names an object that cannot be written', async () => {
    await store('default', ['invalid'], 'no/key');
    await expect(run(reencrypt.action({ previous }), { runner, speed: 120 })).rejects.toMatchObject({
      message: expect.stringContaining('1 of the Secrets and ConfigMaps cannot be written'),
      evidence: 'Secret default/invalid',
    });
  });
});
