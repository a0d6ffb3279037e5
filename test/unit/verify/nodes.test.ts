import { describe, expect, test } from '@jest/globals';
import { nodes } from '../../../src/checks/verify/nodes.ts';
import { queryApi } from '../../../src/checks/verify/query.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { nodeObjects, nodesProbe } from '../../helpers/node-lines.ts';
import { API_DOWN, scriptedApi, withApi } from '../../helpers/scripted-api.ts';
import { scriptedHost, type ScriptedHost } from '../../helpers/scripted-host.ts';
import { clusterOf } from '../preflight/hosts.ts';
import { context, type Situation } from './situation.ts';

const healthy = (name: string): string => `version ${name} v1.37.4\nready ${name} True`;
const ALL = ['cp-1', 'w-1', 'w-2'].map(healthy).join('\n');
const checked = (lines: string, situation: Situation = {}) => nodes.query(scriptedApi({ nodes: nodeObjects(lines) }), context(situation));

describe('nodes', () => {
  test('pass when all are Ready with the right version', async () => {
    expect(await checked(ALL)).toMatchObject({ ok: 'pass', message: '3 nodes Ready, v1.37.4' });
  });

  test.each([
    ['is not registered', `${healthy('cp-1')}\n${healthy('w-1')}`, /^w-2: the node is not registered$/],
    ['is NotReady', `${ALL}\nready w-2 False cni plugin not initialized`, /^w-2: the node is NotReady \(cni plugin not initialized\)$/],
    ['no longer reports', `${ALL}\nready w-2 Unknown Kubelet stopped posting`, /^w-2: the node is Unknown/],
    ['has another version', `${ALL}\nversion w-2 v1.35.4`, /^w-2: the kubelet is v1\.35\.4, not v1\.37\.4$/],
  ])('name the one that %s', async (_, lines, message) => {
    expect(await checked(lines)).toMatchObject({ ok: 'fail', message: expect.stringMatching(message) });
  });

  const withW3 = `${ALL}\nversion w-3 v1.37.4\nready w-3 Unknown`;

  test('accept the nodes of skipped hosts', async () => {
    expect((await checked(withW3, { leftOut: ['w-3'] })).ok).toBe('pass');
    expect((await checked(withW3)).ok).toBe('warn');
  });

  test('include those of hosts that could not be read', async () => {
    const unread = (named: boolean) => [
      { host: { ...context().cluster.hosts[1]!, name: named ? 'w-3' : '10.0.0.23', named }, why: 'silent' },
    ];
    expect((await checked(withW3, { unread: unread(true) })).message).toMatch(/^w-3: the node is Unknown/);
    expect((await checked(withW3, { unread: unread(false) })).ok).toBe('pass');
    expect((await checked(`${withW3}\n${healthy('x')}`, { unread: unread(false) })).ok).toBe('warn');
  });

  test('warn of unmanaged nodes, of cordoned nodes and of pressure', async () => {
    expect(await checked(`${ALL}\n${healthy('x')}\ncordoned w-1 yes\ntrouble w-2 DiskPressure kubelet has disk pressure`)).toMatchObject({
      ok: 'warn',
      message:
        'w-1: the node is cordoned: it gets no new pods; w-2: DiskPressure: kubelet has disk pressure; x: a node that is not in the cluster file',
      hint: expect.stringMatching(/add it to the file again.*remove x .*--dead/),
    });
  });

  test.each([
    ['a node of the cluster file is late', 'ready w-1 False', 30, 2],
    ['there is no time for it', 'ready w-1 False', 0, 1],
    ['only an unmanaged node is not Ready', 'ready x False', 30, 1],
  ])('are watched only if it helps: %s', async (...[, line, patience, requests]) => {
    const host = withApi({ nodes: (query) => nodeObjects(query.has('watch') ? ALL : `${ALL}\n${line}`) });
    const { ok } = await queryApi(nodes, context({ patience, runner: async () => host }));
    expect([host.calls.length, ok === 'fail']).toEqual([requests, patience === 0]);
  });

  test('are read by name after a run on a few hosts of a large cluster', async () => {
    const leftOut = Array.from({ length: 100 }, (_, i) => `other-${i}`);
    const before = nodesProbe(['cp-1', 'w-1', 'removed', 'x', ...leftOut].map(healthy).join('\n'));
    const items = nodeObjects(`${ALL}\n${healthy('x')}`);
    const host = scriptedHost().on('--filename=-', JSON.stringify({ items }));
    const states = { 'cp-1': { ...emptyState, probes: { nodes: before } } };
    const result = await queryApi(nodes, context({ leftOut, states, statesAreCurrent: false, runner: async () => host }));
    expect(result).toMatchObject({ ok: 'warn', message: 'x: a node that is not in the cluster file' });
    expect(host.calls).toHaveLength(1);
    expect(host.calls[0]!.stdin.toString()).toContain('removed');
    expect(host.calls[0]!.stdin.toString()).not.toContain('other-');
  });
});

describe('a check of the API', () => {
  const single = clusterOf();
  const cluster = { ...single, hosts: single.hosts.map((host) => ({ ...host, roles: single.hosts[0]!.roles })) };
  const down = (): ScriptedHost => scriptedHost().on('/nodes?', API_DOWN);
  const through = (hosts: Record<string, ScriptedHost>, situation: Situation = {}) =>
    queryApi(nodes, context({ cluster, runner: async (name) => hosts[name] ?? Promise.reject(new Error('unreachable')), ...situation }));

  test('continues past a host that is unreachable and an API server that is down', async () => {
    expect((await through({ 'w-1': down(), 'w-2': withApi({ nodes: nodeObjects(ALL) }) })).ok).toBe('pass');
  });

  test('starts with a control plane that responded before', async () => {
    const hosts = { 'cp-1': down(), 'w-2': withApi({ nodes: nodeObjects(ALL) }) };
    await through(hosts, { states: { 'w-2': { ...emptyState, probes: { nodes: nodesProbe(ALL) } } } });
    expect(Object.values(hosts).map(({ calls }) => calls.length)).toEqual([0, 1]);
  });

  test('is not tried when no API server responds, and fails on an invalid response', async () => {
    expect(await through({ 'cp-1': down() })).toMatchObject({ ok: 'untried', message: 'not tried: no API server responds' });
    expect(await through({ 'cp-1': scriptedHost('cp-1').on('/nodes?', '[]') })).toMatchObject({
      ok: 'fail',
      message: expect.stringMatching(/^cp-1 returned an invalid response/),
    });
  });
});
