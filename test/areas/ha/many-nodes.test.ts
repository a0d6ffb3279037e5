// What a control plane is told to do for all nodes at once. kubectl has limits that three nodes never meet, and so has a command line.
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { upgradeChecks } from '../../../src/checks/upgrade/index.ts';
import { execLogs } from '../../../src/checks/verify/exec-logs.ts';
import { nodes as nodesCheck } from '../../../src/checks/verify/nodes.ts';
import { tryOut } from '../../../src/checks/verify/trial.ts';
import type { CheckContext, Trial, VerifyCheck } from '../../../src/checks/verify/verify.ts';
import { KUBECTL_BURST } from '../../../src/components/topology.ts';
import type { Host } from '../../../src/config/cluster.ts';
import { shellFor } from '../../../src/engine/actions/index.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { Desired } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { nodes as nodesPhase } from '../../../src/phases/nodes.ts';
import { drain } from '../../../src/phases/remove/drain.ts';
import { rehearse } from '../../../src/verbs/guards/rehearsal.ts';
import { NODES_PROBE, NODES_RECORD, parseNodes, PRINT_NODES } from '../../../src/view/nodes.ts';
import { hollowCluster, readiness, type HollowCluster } from '../../helpers/hollow-cluster.ts';
import { contextOf } from '../../unit/phases/context.ts';
import { going } from '../../unit/phases/going.ts';
import { context as checkContext } from '../../unit/verify/situation.ts';

const COUNT = Number(process.env['SLIPWAY_TEST_NODES'] ?? 300);

const few = contextOf();
const [plane, worker] = few.cluster.hosts as [Host, Host];
const labels = Object.fromEntries(Array.from({ length: 12 }, (_, i) => [`hardware.platform.example.com/feature-${i}`, 'yes']));
const workers = Array.from({ length: COUNT - 1 }, (_, i) => ({ ...worker, name: `w-${i + 1}`, labels }));
const cluster = { ...few.cluster, hosts: [plane, ...workers] };
const names = cluster.hosts.map(({ name }) => name);
const facts = Object.fromEntries(names.map((name) => [name, few.facts[worker.name]!]));
const planning: Context = { ...few, cluster, facts };
const checking: CheckContext = { ...checkContext(), cluster, facts, render: few.render, statesAreCurrent: false, patience: 120 };

let hollow: HollowCluster;
beforeAll(async () => {
  hollow = await hollowCluster(names);
});
afterAll(() => hollow.stop());

async function run(script: string): Promise<string> {
  const { code, stdout, stderr } = await hollow.observer.run(script);
  if (code !== 0) throw new Error(stdout + stderr);
  return stdout;
}

const carryOut = ({ action }: Desired): Promise<string> => run(`set -e\n${shellFor(action, [])}`);

/** How many watches have ended: `kubectl wait` makes one for each object, one after the other. */
async function watches(resource: 'nodes' | 'pods'): Promise<number> {
  const counter = new RegExp(`^apiserver_request_total.*,resource="${resource}".*verb="WATCH".* (\\d+)$`, 'gm');
  return [...(await hollow.ask('GET', '/metrics')).matchAll(counter)].reduce((sum, [, count]) => sum + Number(count), 0);
}

test('all nodes get their labels, and the cluster remembers which are ours', async () => {
  for (const step of nodesPhase.plan(planning)) await carryOut(step);
  const found = parseNodes(await run(PRINT_NODES))!;
  const record = await hollow.ask('GET', `/api/v1/namespaces/kube-system/configmaps/${NODES_RECORD}`);
  const { data } = JSON.parse(record) as { data: Record<string, string> };
  const key = Object.keys(labels).at(-1)!;
  expect(workers.filter(({ name }) => !found.get(name)!.labels.includes(`${key}=yes`) || !data[name]?.includes(key))).toEqual([]);
});

describe('the probe of nodes', () => {
  /** The API server refuses a list whose kind cannot be selected by that field. */
  const probed = (selector = ''): Promise<string> =>
    run(
      NODES_PROBE.script
        .replace(/^\[ -f .*/, '')
        .replace(/timeout \d+ (.*?) --request-timeout/, `$1 --field-selector=${selector} --request-timeout`),
    );
  const recordIn = (printed: string): string[] => printed.split('\n').filter((line) => line.startsWith('ours '));

  test('tells of every node what is ours, and nothing of other ConfigMaps', async () => {
    const data = { 'w-1': 'of-somebody-else' };
    await hollow.ask('POST', '/api/v1/namespaces/kube-system/configmaps', { metadata: { name: 'another' }, data });
    await hollow.ask('POST', '/api/v1/namespaces/default/configmaps', { metadata: { name: NODES_RECORD }, data });
    const printed = await probed();
    expect(printed).not.toContain(data['w-1']);
    expect(recordIn(printed)).toHaveLength(COUNT);
    expect(parseNodes(printed)!.get('w-1')!.ours).toEqual(expect.arrayContaining(Object.keys(labels)));
  });

  test('tells the nodes when the record does not come', async () => {
    const printed = await probed('spec.unschedulable=false');
    expect([parseNodes(printed)?.size, recordIn(printed)]).toEqual([COUNT, []]);
  });

  test('does not say that there are none when they do not come', async () => {
    expect(parseNodes(await probed('metadata.namespace=kube-system'))).toBeUndefined();
  });
});

test('a node has its lease with any backend, also with udp, which does not tell its name', async () => {
  const leased = (type: string) => ({ 'flannel.alpha.coreos.com/backend-type': type, 'flannel.alpha.coreos.com/public-ip': '10.0.0.1' });
  const written = { 'w-1': leased('vxlan'), 'w-2': leased(''), 'w-3': { 'node.alpha.kubernetes.io/ttl': '0' } };
  for (const [name, annotations] of Object.entries(written))
    await hollow.ask('PATCH', `/api/v1/nodes/${name}`, { metadata: { annotations } });
  const found = parseNodes(await run(PRINT_NODES))!;
  expect(Object.keys(written).map((name) => found.get(name))).toMatchObject([
    { backend: 'vxlan', unleased: false },
    { backend: 'udp', unleased: false },
    { backend: undefined, unleased: true },
  ]);
});

test('a node that is late is waited for, and not each of the others', async () => {
  const status = `/api/v1/nodes/${names.at(-1)!}/status`;
  await hollow.ask('PATCH', status, { status: readiness('False') });
  const watched = `${hollow.observer.host} has looked`;
  const script = nodesCheck.probe!(plane, checking)!.replace('s_differs() { ', `$&echo ${watched}; `);
  const { stdout } = await hollow.observer.run(script, {
    onLine: (line) => void (line === watched && hollow.ask('PATCH', status, { status: readiness('True') })),
  });
  expect(nodesCheck.run({ ...checking, seen: () => stdout }).message).toMatch(`${COUNT} nodes Ready`);
  // The first few, and the one.
  expect(await watches('nodes')).toBeGreaterThan(0);
  expect(await watches('nodes')).toBeLessThanOrEqual(KUBECTL_BURST + 1);
});

describe('the trial', () => {
  const namespace = 'namespaces/slipway-verify-many';
  let trial: Trial;

  /** What kubelets and the controller of endpoints would do. */
  async function startPods(trying: Promise<Trial>): Promise<void> {
    const last = `/api/v1/${namespace}/pods/echo-${COUNT - 1}`;
    while ((await hollow.ask('GET', last).catch(() => undefined)) === undefined) {
      const ended = await Promise.race([delay(200, undefined), trying]);
      if (ended) throw new Error(`${ended.problem}: ${ended.evidence}`);
    }
    const endpoints = { metadata: { name: 'echo' }, addressType: 'IPv4', endpoints: [{ addresses: ['10.244.0.2'] }] };
    await hollow.ask('POST', `/apis/discovery.k8s.io/v1/${namespace}/endpointslices`, endpoints);
    for (let i = 0; i < COUNT; i++) {
      const status = { ...readiness('True'), phase: 'Running', podIP: `10.${128 + (i >> 8)}.${i & 255}.2` };
      await hollow.ask('PATCH', `/api/v1/${namespace}/pods/echo-${i}/status`, { status });
    }
  }

  beforeAll(async () => {
    hollow.mute.add('echo-17');
    // What is refused here stays so, and no pod has a network from which it could call.
    const once: VerifyCheck = { ...execLogs, work: (...of) => execLogs.work!(...of).replace(/^PATIENCE=.*/m, 'PATIENCE=0') };
    const runner = async () => ({ ...hollow.observer, run: async () => ({ code: 0, stdout: '', stderr: '' }) });
    const trying = tryOut({ ...checking, runner }, { checks: [once], suffix: 'many' });
    await startPods(trying);
    trial = await trying;
  });

  test('finds all its pods, without a wait for each', async () => {
    expect(trial.problem).toBeUndefined();
    expect(names.filter((name) => trial.pods[name]!.address === undefined)).toEqual([]);
    expect(await watches('pods')).toBeLessThanOrEqual(KUBECTL_BURST);
  });

  test('has the logs of every node but the one that refuses', () => {
    const { findings } = execLogs.run({ ...checking, trial });
    const { hosts, evidence } = findings!.find(({ what }) => what === 'kubectl logs does not work')!;
    expect(hosts).toEqual(['w-17']);
    expect(evidence).toMatch('echo-17');
  });
});

test('an upgrade finds what pods would lose, on the nodes that it drains', async () => {
  const pods = '/api/v1/namespaces/default/pods';
  const make = (name: string, { nodeName = 'w-1', kind = 'ReplicaSet', volume = { emptyDir: {} } as object }): Promise<string> =>
    hollow.ask('POST', pods, {
      metadata: { name, ownerReferences: kind === '' ? [] : [{ apiVersion: 'apps/v1', kind, name, uid: name, controller: true }] },
      spec: { nodeName, containers: [{ name, image: 'pause' }], volumes: [{ name, ...volume }] },
    });
  await hollow.ask('POST', '/api/v1/namespaces/default/serviceaccounts', { metadata: { name: 'default' } });
  await hollow.ask('POST', '/api/v1/persistentvolumes', {
    metadata: { name: 'disk' },
    spec: {
      capacity: { storage: '1Gi' },
      accessModes: ['ReadWriteOnce'],
      hostPath: { path: '/disk' },
      claimRef: { namespace: 'default', name: 'disk' },
    },
  });
  await make('alone', { nodeName: 'w-2', kind: '', volume: { emptyDir: { medium: 'Memory' } } });
  await make('elsewhere', { nodeName: 'w-3', kind: '' });
  await make('done', { kind: '' });
  await hollow.ask('PATCH', `${pods}/done/status`, { status: { phase: 'Succeeded' } });
  await make('agent', { kind: 'DaemonSet' });
  await make('cache', {});
  await make('db', { volume: { persistentVolumeClaim: { claimName: 'disk' } } });
  await make('web', { volume: { persistentVolumeClaim: { claimName: 'remote' } } });

  const told: string[] = [];
  const rehearsal = rehearse(going('1.36.3', '1.37.2'), {
    runner: async () => hollow.observer,
    emit: (event: EngineEvent) => void (event.code === 'warning' && told.push(event.message)),
    skipCheck: upgradeChecks.filter(({ ofDrains }) => !ofDrains).map(({ id }) => id),
    stop: new AbortController().signal,
  });
  await expect(rehearsal).rejects.toMatchObject({ code: 'UPGRADE_LONE_PODS', message: expect.stringContaining('default/alone on w-2') });
  expect(told).toEqual([expect.stringMatching(/emptyDir.*: default\/cache$/), expect.stringContaining(': default/db has to wait')]);
});

test('of many nodes that leave, none is drained while another would still take its pods', async () => {
  const limit = names.slice(-COUNT / 10);
  const states = { [plane.name]: { ...emptyState, probes: { [NODES_PROBE.name]: await run(PRINT_NODES) } } };
  const [first, ...drains] = drain({ dead: false, force: false, timeout: 1 }).plan({ ...planning, states, limit, observer: plane.name });
  expect(drains.map(({ needs }) => needs)).toEqual(limit.map(() => [first!.id]));
  await carryOut(first!);
  const found = parseNodes(await run(PRINT_NODES))!;
  expect(names.filter((name) => found.get(name)!.cordoned)).toEqual(limit);
});
