import { describe, expect, test } from '@jest/globals';
import { repair } from '../../../playbooks/repair.ts';
import { NETWORK } from '../../../src/providers/network/flannel/flanneld.ts';
import type { Host } from '../../../src/config/cluster.ts';
import { dnsCacheSetting } from '../../../src/config/dns-cache.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { plannedHosts, type Context } from '../../../src/phases/context/context.ts';
import { withInstalledSettings, asInstalled } from '../../../src/phases/context/as-installed.ts';
import { driftOf } from '../../../src/verbs/drift.ts';
import { refuseChangesToRemainingHosts } from '../../../src/checks/guards/changes.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf } from './context.ts';
import { installed } from './installed.ts';

const USUAL = 'endpoint 127.0.0.1:6444\nbackend vxlan\nflag kube-proxy proxy-mode=iptables';
const CACHE = '  addons: { coredns: { nodeLocalCache: true } }';

interface Story {
  then?: string;
  now: string;
  /** What the probe prints, on all hosts or by host. */
  told?: string | ((host: string) => string);
}

/** A cluster that was installed as `then` says, and a cluster file that says `now`. */
function cluster({ then = '', now, told = USUAL }: Story): Context {
  const { context } = installed(contextOf(then));
  const states = Object.entries(context.states).map(([name, state]) => [
    name,
    { ...state, probes: { ...state.probes, [RUNNING_PROBE.name]: typeof told === 'string' ? told : told(name) } },
  ]);
  return { ...context, cluster: contextOf(now).cluster, states: Object.fromEntries(states) as Context['states'] };
}

describe.each<[string, Story]>([
  ['another backend', { now: '  network: { flannel: { backend: host-gw } }' }],
  ['an MTU', { now: '  network: { flannel: { mtu: 1300 } }' }],
  [
    'another backend without the MTU',
    { then: '  network: { flannel: { mtu: 1300 } }', now: '  network: { flannel: { backend: wireguard } }', told: 'backend vxlan 1350' },
  ],
  ['another mode of kube-proxy', { now: '  network: { proxy: { mode: ipvs } }' }],
  ['NetworkPolicy enforcement', { then: '  network: { networkPolicy: false }', now: '' }],
  ['no NetworkPolicy enforcement', { now: '  network: { networkPolicy: false }' }],
  ['a load balancer', { now: '  api: { endpoint: { host: lb.example.com } }' }],
  ['no load balancer', { then: '  api: { endpoint: { host: lb.example.com, port: 443 } }', now: '', told: 'endpoint lb.example.com:443' }],
])('with %s pending', (_, story) => {
  const context = cluster(story);

  test('the cluster is taken as it was installed', () => {
    const { network, api } = contextOf(story.then).cluster;
    const kept = withInstalledSettings(context).cluster;
    expect([kept.network, kept.api.endpoint]).toEqual([network, api.endpoint]);
  });

  test('nothing is drift, and it stays pending', () => {
    for (const one of [context, withInstalledSettings(context)]) {
      const { drift, pending } = driftOf({ context: one, states: one.states, stamps: {} });
      expect([drift, pending! > 0]).toEqual([[], true]);
    }
  });
});

test('certificates of API servers keep the name of an endpoint that is pending', () => {
  expect(withInstalledSettings(cluster({ now: '  api: { endpoint: { host: lb.example.com } }' })).cluster.api.certSANs).toEqual([
    'lb.example.com',
  ]);
});

test('a DNS cache that is to come is not there, and one that is to go retires', () => {
  expect(dnsCacheSetting(withInstalledSettings(cluster({ now: CACHE })).cluster)).toBe(false);
  expect(dnsCacheSetting(withInstalledSettings(cluster({ then: CACHE, now: '' })).cluster)).toBe('retiring');
});

describe('the cluster file counts', () => {
  const now = '  api: { endpoint: { host: lb.example.com } }';

  test.each<[string, Story]>([
    ['where somebody has edited all hosts', { now: '', told: 'endpoint evil.example.com:6443\nbackend host-gw 1000' }],
    ['in the middle of a change', { now, told: (host) => (host === 'w-2' ? 'endpoint lb.example.com:6443' : USUAL) }],
    ['where only workers tell', { now, told: (host) => (host === 'cp-1' ? '' : 'endpoint evil.example.com:6443') }],
  ])('%s', (_, story) => {
    const context = cluster(story);
    expect(withInstalledSettings(context)).toBe(context);
  });
});

test('a worker that was installed anew gets the backend of the others', () => {
  const { states, ...rest } = cluster({ now: '  network: { flannel: { backend: host-gw } }' });
  const context = withInstalledSettings({ ...rest, states: { ...states, 'w-2': emptyState } });
  const step = makePlan(repair, context, context.states).steps.find(({ id }) => id === `w-2/flanneld/file${NETWORK}`);
  expect(step?.action).toMatchObject({ content: { text: expect.stringContaining('"vxlan"') } });
});

test('no server leaves while a backend is pending that cannot be kept', () => {
  const leaving = (story: Story) => (): void => {
    const context = withInstalledSettings(cluster(story));
    const hosts = context.cluster.hosts.map((host): Host => (host.name === 'w-2' ? { ...host, roles: ['control-plane'] } : host));
    refuseChangesToRemainingHosts({ ...context, cluster: { ...context.cluster, hosts }, limit: ['w-2'] });
  };
  const now = '  network: { flannel: { backend: host-gw } }';
  const told = (host: string): string => (host === 'w-1' ? 'backend udp' : USUAL);
  expect(leaving({ now, told })).toThrow('the control planes have vxlan, and not all nodes agree');
  expect(leaving({ now })).not.toThrow();
  expect(leaving({ now: '', told })).not.toThrow();
});

test('a bare host is yet to come only where the API and etcd answer, and know nothing of it', () => {
  const kept = (probes: Record<string, string>): string[] => {
    const { states, ...rest } = cluster({ now: '' });
    const told = { ...states['cp-1']!, probes: { ...states['cp-1']!.probes, ...probes } };
    return plannedHosts(asInstalled({ ...rest, states: { ...states, 'cp-1': told, 'w-2': emptyState } })).map(({ name }) => name);
  };
  const members = membersProbe('member, 1abc, started, cp-1, https://10.0.0.11:2380, x, false');
  const nodes = nodesProbe('ready cp-1 True\nready w-1 True');
  expect(kept({ members, nodes })).toEqual(['cp-1', 'w-1']);
  expect(kept({ members, nodes: nodesProbe(`${nodes}\nready w-2 Unknown`) })).toContain('w-2');
  expect(kept({ members: membersProbe(`${members}\nmember, 2abc, started, w-2, https://10.0.0.22:2380, x, false`), nodes })).toContain(
    'w-2',
  );
  expect(kept({ members, nodes: '' })).toContain('w-2');
  expect(kept({ members: '', nodes })).toContain('w-2');
});
