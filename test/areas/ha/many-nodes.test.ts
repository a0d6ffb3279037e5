// What a control plane is told to do for all nodes at once. kubectl has limits that three nodes never meet, and so has a command line.
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { upgradeChecks } from '../../../src/checks/upgrade/index.ts';
import { execLogs } from '../../../src/checks/verify/exec-logs.ts';
import { nodes as nodesCheck } from '../../../src/checks/verify/nodes.ts';
import { runSmokeTest } from '../../../src/checks/verify/smoke-test.ts';
import type { CheckContext, SmokeTestResult, WorkloadCheck } from '../../../src/checks/verify/verify.ts';
import type { Host } from '../../../src/config/cluster.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import type { Desired } from '../../../src/engine/step.ts';
import { kubeOn } from '../../../src/kube/client.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { nodes as nodesPhase } from '../../../src/phases/nodes.ts';
import { drain } from '../../../src/phases/remove/drain.ts';
import { backendOf, isUnleased } from '../../../src/providers/network/flannel/backends.ts';
import type { Runner } from '../../../src/remote/runner.ts';
import { rehearse } from '../../../src/checks/guards/rehearsal.ts';
import { withAllNodes } from '../../../src/view/nodes-probe.ts';
import { NODES_PROBE, NODES_RECORD, nodesFrom, type Nodes } from '../../../src/view/nodes.ts';
import { hollowCluster, readiness, type HollowCluster } from '../../helpers/hollow-cluster.ts';
import { runTask } from '../../helpers/run-task.ts';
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

const carryOut = ({ action }: Desired): Promise<void> => runTask(action, { context: planning, runner: hollow.observer });

/** The observer's state, with the nodes as gathering reads them. */
async function gathered(): Promise<HostState> {
  const printed = await run(NODES_PROBE.script.replace(/^\[ -f .*/, ''));
  return withAllNodes({ ...emptyState, probes: { [NODES_PROBE.name]: printed } }, kubeOn(hollow.observer));
}

const readNodes = async (): Promise<Nodes> => nodesFrom(await gathered())!;

/** How many watches have ended. */
async function watches(resource: 'pods'): Promise<number> {
  const counter = new RegExp(`^apiserver_request_total.*,resource="${resource}".*verb="WATCH".* (\\d+)$`, 'gm');
  return [...(await hollow.ask('GET', '/metrics')).matchAll(counter)].reduce((sum, [, count]) => sum + Number(count), 0);
}

test('all nodes get their labels, and the cluster remembers which are ours', async () => {
  const before = hollow.observer.stats.roundTrips;
  for (const step of nodesPhase.plan(planning)) await carryOut(step);
  expect(hollow.observer.stats.roundTrips - before).toBeLessThanOrEqual(10 + COUNT / 100);
  const found = await readNodes();
  const record = await hollow.ask('GET', `/api/v1/namespaces/kube-system/configmaps/${NODES_RECORD}`);
  const { data } = JSON.parse(record) as { data: Record<string, string> };
  const key = Object.keys(labels).at(-1)!;
  expect(workers.filter(({ name }) => !found.get(name)!.labels.includes(`${key}=yes`) || !data[name]?.includes(key))).toEqual([]);
});

test('every node is read with its managed keys, and nothing of other ConfigMaps', async () => {
  const data = { 'w-1': 'of-another-program' };
  await hollow.ask('POST', '/api/v1/namespaces/kube-system/configmaps', { metadata: { name: 'another' }, data });
  await hollow.ask('POST', '/api/v1/namespaces/default/configmaps', { metadata: { name: NODES_RECORD }, data });
  const state = await gathered();
  expect(state.probes[NODES_PROBE.name]).not.toContain(data['w-1']);
  expect([...nodesFrom(state)!.values()].filter(({ ours }) => ours.length > 0)).toHaveLength(COUNT);
  expect(nodesFrom(state)!.get('w-1')!.ours).toEqual(expect.arrayContaining(Object.keys(labels)));
});

test('a node has its lease with any backend, also with udp, which does not tell its name', async () => {
  const leased = (type: string) => ({ 'flannel.alpha.coreos.com/backend-type': type, 'flannel.alpha.coreos.com/public-ip': '10.0.0.1' });
  const written = { 'w-1': leased('vxlan'), 'w-2': leased(''), 'w-3': { 'node.alpha.kubernetes.io/ttl': '0' } };
  for (const [name, annotations] of Object.entries(written))
    await hollow.ask('PATCH', `/api/v1/nodes/${name}`, { metadata: { annotations } });
  const state = await gathered();
  const context = { ...planning, states: { [plane.name]: state } };
  const leaseOf = (host: Host) => ({ backend: backendOf(context, host), unleased: isUnleased(nodesFrom(state)!.get(host.name)!) });
  expect(workers.filter(({ name }) => name in written).map(leaseOf)).toEqual([
    { backend: 'vxlan', unleased: false },
    { backend: 'udp', unleased: false },
    { backend: undefined, unleased: true },
  ]);
});

test('a node that is late is waited for, and not each of the others', async () => {
  const status = `/api/v1/nodes/${names.at(-1)!}/status`;
  await hollow.ask('PATCH', status, { status: readiness('False') });
  const scripts: string[] = [];
  const recovering: Runner['run'] = (script, options) => {
    scripts.push(script);
    const onLine = (line: string): void => {
      options?.onLine?.(line);
      if (line.includes('"ADDED"') && line.includes(`"name":"${names.at(-1)!}"`))
        void hollow.ask('PATCH', status, { status: readiness('True') });
    };
    return hollow.observer.run(script, { ...options, onLine });
  };
  const { message } = await nodesCheck.query(kubeOn({ ...hollow.observer, run: recovering }), checking);
  expect(message).toMatch(`${COUNT} nodes Ready`);
  expect(scripts.filter((script) => script.includes('watch=true'))).toHaveLength(1);
});

describe('the smoke test', () => {
  const namespace = 'namespaces/slipway-verify-many';
  let smokeTest: SmokeTestResult;

  /** What kubelets and the controller of endpoints would do. */
  async function startPods(trying: Promise<SmokeTestResult>): Promise<void> {
    const last = `/api/v1/${namespace}/pods/echo-${COUNT - 1}`;
    while ((await hollow.ask('GET', last).catch(() => undefined)) === undefined) {
      const ended = await Promise.race([delay(200, undefined), trying]);
      if (ended) throw new Error(`${ended.problem}: ${ended.evidence}`);
    }
    const endpoints = { metadata: { name: 'echo' }, addressType: 'IPv4', endpoints: [{ addresses: ['10.244.0.2'] }] };
    await hollow.ask('POST', `/apis/discovery.k8s.io/v1/${namespace}/endpointslices`, endpoints);
    for (let i = 0; i < COUNT; i++) {
      const status = { ...readiness('True'), phase: 'Running', podIP: `10.244.${i >> 7}.${(i & 127) + 2}` };
      await hollow.ask('PATCH', `/api/v1/${namespace}/pods/echo-${i}/status`, { status });
    }
  }

  beforeAll(async () => {
    hollow.mute.add('echo-17');
    // What is refused here stays so, and no pod has a network from which it could call.
    const once: WorkloadCheck = {
      ...execLogs,
      work: (test, known) =>
        execLogs.work({ ...test, shell: (script) => test.shell(script.replace(/^PATIENCE=.*/m, 'PATIENCE=0')) }, known),
    };
    const withoutCalls: Runner['run'] = async (script, options) =>
      script.includes('nsenter') ? { code: 0, stdout: '', stderr: '' } : hollow.observer.run(script, options);
    const runner = async () => ({ ...hollow.observer, run: withoutCalls });
    const trying = runSmokeTest({ ...checking, runner }, { checks: [once], suffix: 'many' });
    await startPods(trying);
    smokeTest = await trying;
  });

  test('finds all its pods, without a wait for each', async () => {
    expect(smokeTest.problem).toBeUndefined();
    expect(names.filter((name) => smokeTest.pods[name]!.address === undefined)).toEqual([]);
    expect(await watches('pods')).toBeLessThanOrEqual(1);
  });

  test('has the logs of every node but the one that refuses', () => {
    const { findings } = smokeTest.work[execLogs.id]!;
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
  const states = { [plane.name]: await gathered() };
  const [first, ...drains] = drain({ dead: false, force: false, timeout: 1 }).plan({ ...planning, states, limit, observer: plane.name });
  expect(drains.map(({ needs }) => needs)).toEqual(limit.map(() => [first!.id]));
  await carryOut(first!);
  const found = await readNodes();
  expect(names.filter((name) => found.get(name)!.cordoned)).toEqual(limit);
});
