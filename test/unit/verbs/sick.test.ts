import { setImmediate } from 'node:timers/promises';
import { describe, expect, jest, test } from '@jest/globals';
import { SlipwayError } from '../../../src/base/errors.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { createCa } from '../../../src/pki/ca.ts';
import { IMAGES_PROBE } from '../../../src/providers/runtime/containerd/steps.ts';
import { certificates } from '../../../src/verbs/certificates.ts';
import { examine, type Examined } from '../../../src/verbs/doctor.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { status, type Problem } from '../../../src/verbs/status.ts';
import { verify } from '../../../src/verbs/verify.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { nodesOutputOf } from '../../../src/view/nodes-probe.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { withApi } from '../../helpers/scripted-api.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { contextOf } from '../phases/context.ts';
import { installed } from '../phases/installed.ts';

const DEPLOYMENT = '{"spec":{},"status":{"availableReplicas":1}}';
const WELL: Readonly<Record<string, string>> = {
  'api-server': 'readyz check passed',
  snapshots: `schedule waiting\nscheduled ${contextOf().now / 1000}`,
};

/** A cluster that was gathered like this, and whose hosts answer each probe as `prints` has it, or that all is well. */
function opened(context: Context, prints: Readonly<Record<string, string>> = {}): OpenCluster {
  const { nodes = [] } = nodesOutputOf(context.states['cp-1'] ?? emptyState);
  const answer = (script: string): string =>
    [...script.matchAll(/@probe %s\\n' ([\w-]+)/g)].map(([, id]) => `@probe ${id}\n${prints[id!] ?? WELL[id!] ?? 'HTTP 200'}\n`).join('');
  const open: Partial<OpenCluster> = {
    ...{ cluster: context.cluster, emit: () => {}, stop: new AbortController().signal, start: 0, stats: {} },
    lock: { run: 'r', operator: 'op', verb: 'slipway status', since: '' },
    state: { directory: '/nowhere' } as OpenCluster['state'],
    gather: async () => ({ context, states: context.states, stamps: {} }),
    runner: async (host) =>
      withApi({ nodes, pods: [] }, scriptedHost(host))
        .on('deployments/coredns', DEPLOYMENT)
        .on('@problem', { code: 1 })
        .on('', (script) => `${answer(script)}\n@probe end\n`),
  };
  return open as OpenCluster;
}

/** An installed cluster, of whose hosts the gathering has these probes. */
function running(probes: Readonly<Record<string, Readonly<Record<string, string>>>> = {}): Context {
  const { context } = installed(contextOf());
  const nodes = context.cluster.hosts.map(({ name }) => `ready ${name} True\nversion ${name} v${context.versions.kubelet}`).join('\n');
  const states = Object.entries(context.states).map(([name, state]) => [
    name,
    { ...state, probes: { ...state.probes, [NODES_PROBE.name]: nodesProbe(nodes), ...probes[name] } },
  ]);
  return { ...context, states: Object.fromEntries(states) as Context['states'] };
}

/** With another control plane, which could not be read and whose address the cluster file does not have. */
function withUnread(context: Context, category: SlipwayError['category'] = 'unreachable'): Context {
  const { privateAddress: _, ...first } = context.cluster.hosts[0]!;
  const host = { ...first, name: 'cp-2', address: 'cp-2.example.org' };
  const cluster = { ...context.cluster, hosts: [...context.cluster.hosts, host] };
  const facts = Object.entries(context.facts).map(([name, own]) => [name, { ...own, cluster: { name: cluster.name, id: 'a1' } }]);
  const error = new SlipwayError('it does not answer', { code: 'REMOTE_TIMEOUT', category });
  return { ...context, cluster, clusterId: 'a1', facts: Object.fromEntries(facts) as Context['facts'], unread: [{ host, error }] };
}

async function namesIn({ files }: Examined): Promise<string[]> {
  const names: string[] = [];
  for await (const some of files) names.push(...Object.keys(some));
  return names;
}

describe('without a control plane that alone knows its address', () => {
  const open = opened(withUnread(running()));

  test('status and verify name it', async () => {
    expect((await status(open, { drift: false })).report.problems[0]).toMatchObject({ hosts: ['cp-2'] });
    expect((await verify(open, { deep: false })).checks).toContainEqual(expect.objectContaining({ id: 'hosts', ok: 'fail' }));
  });

  test('certs status and doctor tell of the others', async () => {
    expect((await certificates(open)).certificates).toContainEqual(expect.objectContaining({ host: 'cp-1', name: 'etcd-peer' }));
    expect(await namesIn(await examine(open))).toContain('cp-1/log.txt');
  });
});

const problemsOf = async (...given: Parameters<typeof opened>): Promise<Problem[]> =>
  (await status(opened(...given), { drift: false })).report.problems;

test.each([
  ['was only raised in the file', '1.36.3', /^slipway upgrade --to \S+ upgrades the cluster/],
  ['an upgrade did not come to', '1.38.0', /^an upgrade did not finish: slipway upgrade --to 1\.38\.0/],
])('for a version that %s the way is said once, and is not apply', async (_, version, way) => {
  const context = running({
    'cp-1': {
      [RUNNING_PROBE.name]: `runs kube-apiserver ${version}`,
      [NODES_PROBE.name]: nodesProbe(['cp-1', 'w-1', 'w-2'].map((name) => `ready ${name} True\nversion ${name} v${version}`).join('\n')),
    },
    'w-1': { [RUNNING_PROBE.name]: 'runs kubelet 1.36.3' },
  });
  const ways = (await problemsOf(context)).filter(({ what }) => /kubelet is v|between the versions/.test(what));
  expect(ways.map(({ next }) => next)).toEqual([expect.stringMatching(way)]);
});

test('a package that has gone from a host is named', async () => {
  const context = running();
  const state = context.states['w-1']!;
  const states = { ...context.states, 'w-1': { ...state, commands: state.commands.filter((command) => command !== 'iptables') } };
  expect((await problemsOf({ ...context, states })).filter(({ what }) => what.endsWith('is not installed'))).toEqual([
    { severity: 'warning', hosts: ['w-1'], what: 'iptables is not installed', next: 'slipway apply' },
  ]);
});

test('nodes that forward nothing are not well, whatever their daemons say', async () => {
  const context = running();
  const off = (name: string) => ({ ...context.states[name]!, sysctls: { ...context.states[name]!.sysctls, 'net.ipv4.ip_forward': '0' } });
  const problems = await problemsOf({ ...context, states: { ...context.states, 'w-1': off('w-1'), 'w-2': off('w-2') } });
  expect(problems.filter(({ what }) => what.startsWith('net.'))).toMatchObject([
    { severity: 'error', hosts: ['w-1', 'w-2'], next: expect.stringContaining('slipway repair') },
  ]);
});

test('a unit that runs on behind a mask is not taken for one that was never installed', async () => {
  const context = running();
  const state = context.states['w-1']!;
  const units = { ...state.units, 'kube-proxy.service': { ...state.units['kube-proxy.service']!, loaded: false } };
  const { report } = await status(opened({ ...context, states: { ...context.states, 'w-1': { ...state, units } } }), { drift: false });
  expect(report.hosts[1]!.summary).toBe('7/7 active');
  expect(report.problems.filter(({ what }) => what.startsWith('kube-proxy.service'))).toMatchObject([
    {
      severity: 'error',
      hosts: ['w-1'],
      what: expect.stringContaining('is running but could not restart'),
      next: 'slipway repair fixes it',
    },
  ]);
});

test('a lost quorum is named before all that goes with it, and a restore as the last way', async () => {
  const etcd = 'HTTP 503\n{"health":"false","reason":"RAFT NO LEADER"}\n@members\nError: context deadline exceeded\n@status';
  expect((await problemsOf(withUnread(running()), { etcd }))[0]).toMatchObject({
    what: 'etcd has no quorum',
    next: expect.stringMatching(/^bring members back .*only if they are lost permanently: slipway restore --from-member cp-1$/),
  });
});

test('a cluster is not well while nothing is known of its nodes', async () => {
  const flannel = 'FLANNEL_SUBNET=10.244.0.1/24\n@routes\n@device\n7: flannel.1: <BROADCAST,MULTICAST,UP,LOWER_UP> mtu 1450\n@fdb';
  const errorsOf = async ({ cluster, ...rest }: Context): Promise<string[]> => {
    const problems = await problemsOf({ ...rest, cluster: { ...cluster, hosts: cluster.hosts.slice(0, 1) } }, { flannel });
    return problems.flatMap(({ severity, what }) => (severity === 'error' ? [what] : []));
  };
  expect(await errorsOf(running())).toEqual([]);
  expect(await errorsOf(running({ 'cp-1': { [NODES_PROBE.name]: '' } }))).toEqual([
    'the check nodes was not tried: no API server lists the nodes',
  ]);
});

test('certificates that have expired on hosts are named first and once, whatever was issued since', async () => {
  const context = running();
  const { certificatePem } = await createCa('etcd', { cluster: 'c', now: context.now - 3662 * 86_400_000 });
  const held = ['kube-proxy', 'kubelet'].map((name) => `@/etc/kubernetes/pki/${name}.crt\n${certificatePem}`).join('\n');
  const { report } = await status(opened(context, { certificates: held, 'api-server': 'refused' }), { drift: false });
  expect(report.problems.slice(0, 2)).toMatchObject([
    { severity: 'error', hosts: ['cp-1', 'w-1', 'w-2'], what: 'a certificate has expired', next: 'slipway certs renew' },
    { what: expect.stringContaining('the API server does not answer') },
  ]);
  expect(report.hosts[0]!.certificates).toBe('expired');
});

describe('a host that lets us in, and hangs', () => {
  const context = withUnread(running(), 'failed');

  test('is not waited for because of its containerd', () => {
    expect(IMAGES_PROBE.script).toMatch(/^timeout /);
  });

  test('gives doctor its logs beside the reason', async () => {
    expect(await namesIn(await examine(opened(context)))).toEqual(expect.arrayContaining(['cp-2/log.txt', 'cp-2/unread.txt']));
  });

  test('does so also where no host was read', async () => {
    const { error } = context.unread![0]!;
    const examined = await examine({ ...opened(context), gather: () => Promise.reject(error) });
    expect([examined.problem, await namesIn(examined)]).toEqual([error, expect.arrayContaining(['cp-2/log.txt'])]);
  });
});

describe('doctor, with a hundred hosts', () => {
  const context = running();
  const hosts = Array.from({ length: 100 }, (_, i) => ({ ...context.cluster.hosts.at(-1)!, name: `w-${i}` }));
  const open: OpenCluster = {
    ...opened({ ...context, cluster: { ...context.cluster, hosts } }),
    gather: () => Promise.reject(new SlipwayError('no facts', { code: 'REMOTE_TIMEOUT', category: 'failed' })),
  };

  test('asks no more of them while nobody takes what they have told', async () => {
    const runner = jest.fn(open.runner);
    const { files } = await examine({ ...open, runner });
    await files[Symbol.asyncIterator]().next();
    await setImmediate();
    expect(runner).toHaveBeenCalledTimes(16);
  });

  test('goes on with all others while one hangs', async () => {
    let release!: () => void;
    const released = new Promise<void>((resolve) => (release = resolve));
    const runner: OpenCluster['runner'] = (host) => (host === 'w-0' ? released.then(() => open.runner(host)) : open.runner(host));
    const logs: string[] = [];
    for await (const files of (await examine({ ...open, runner })).files) {
      if (logs.push(...Object.keys(files).filter((name) => name.endsWith('/log.txt'))) === 99) release();
    }
    expect([new Set(logs).size, logs.at(-1)]).toEqual([100, 'w-0/log.txt']);
  });
});

test('the node of a host that a limit leaves unread is no stranger, though the file has no name for it', async () => {
  const all = running();
  const { name, ...last } = all.cluster.hosts.at(-1)!;
  const { [name]: _, ...facts } = all.facts;
  const hosts = [...all.cluster.hosts.slice(0, -1), { ...last, name: last.address, named: false }];
  // Its certificates would tell the name too.
  const inventory = { ...all.inventory, certificates: {} };
  const context = { ...all, cluster: { ...all.cluster, hosts }, facts, inventory, nodeNames: { [last.address]: name } };
  const isStranger = async (known: Context): Promise<boolean> =>
    JSON.stringify(await verify(opened(known), { deep: false })).includes('not in the cluster file');
  expect([await isStranger(context), await isStranger({ ...context, nodeNames: {} })]).toEqual([false, true]);
});

describe('certificates and keys', () => {
  const context = running();
  const { authorities, secrets } = context.inventory;
  const withInventory = (changes: Partial<Context['inventory']>): Context => ({
    ...context,
    inventory: { ...context.inventory, ...changes },
  });

  test.each([
    [31, []],
    [29, [{ severity: 'error', hosts: ['w-1'], what: 'a certificate expires within 30 days', next: 'slipway certs renew' }]],
  ])('a certificate with %i days left', async (days, expected) => {
    const { certificatePem } = await createCa('etcd', { cluster: 'c', now: context.now + (days - 3650) * 86_400_000 });
    const problems = await problemsOf(context, { certificates: `@/etc/kubernetes/pki/kube-proxy.crt\n${certificatePem}` });
    expect(problems.filter(({ what }) => what.includes('certificate'))).toMatchObject(
      expected.map((problem) => ({ ...problem, hosts: expect.arrayContaining(problem.hosts) })),
    );
  });

  test.each([
    [1, 'after 2026-11-22 00:00 UTC, when all pods have new tokens: slipway secrets rotate service-account-key'],
    [26, 'slipway secrets rotate service-account-key'],
  ])('the previous ServiceAccount key is reported %i hours after a rotation', async (hours, next) => {
    const since = context.now - hours * 3_600_000;
    const key = { generation: 2, sha256: '', other: { generation: 1, sha256: '', since, settled: since } };
    const problems = await problemsOf(withInventory({ secrets: { ...secrets, 'service-account.key': key } }));
    expect(problems).toContainEqual({ severity: 'warning', hosts: [], what: 'the previous ServiceAccount key is still valid', next });
  });

  test.each([
    [{}, 'slipway certs rotate-ca etcd'],
    [{ recovered: true as const }, 'slipway state recover'],
  ])('a CA that is half replaced is reported with the command that resumes: %j', async (marks, next) => {
    const etcd = { ...authorities.etcd!, ...marks, other: { ...authorities.etcd!, generation: 2, since: 0 } };
    const problems = await problemsOf(withInventory({ authorities: { ...authorities, etcd } }));
    expect(problems.filter(({ what }) => what.endsWith('is not finished'))).toMatchObject([{ severity: 'warning', next }]);
  });
});
