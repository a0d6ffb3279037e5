import { describe, expect, test } from '@jest/globals';
import { SlipwayError } from '../../../src/base/errors.ts';
import { statusText } from '../../../src/cli/result/status-text.ts';
import { gatheredStatus, type HostStatus, type Problem } from '../../../src/verbs/status.ts';
import { driftOf } from '../../../src/verbs/drift.ts';
import type { Host } from '../../../src/config/cluster.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf } from '../phases/context.ts';
import { installed } from '../phases/installed.ts';

const error = new SlipwayError('it refused the login', { code: 'AUTH_REFUSED', category: 'unreachable', hint: 'Check the user.' });

/** An installed cluster of which some hosts could not be read, and where the API says this of the nodes. */
function unreadable(names: readonly string[], { nodes, as = (host) => host }: { nodes?: string; as?: (host: Host) => Host } = {}): Context {
  const { context } = installed(contextOf());
  const read = <T>(all: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(Object.entries(all).filter(([name]) => !names.includes(name)));
  const states = read(context.states);
  const cp = states['cp-1'];
  const cluster = { ...context.cluster, hosts: context.cluster.hosts.map((host) => (names.includes(host.name) ? as(host) : host)) };
  return {
    ...context,
    cluster,
    limit: cluster.hosts.filter(({ name }) => !names.includes(name)).map(({ name }) => name),
    unread: cluster.hosts.filter(({ name }) => names.includes(name)).map((host) => ({ host, error })),
    facts: read(context.facts),
    states:
      cp && nodes !== undefined
        ? { ...states, 'cp-1': { ...cp, probes: { ...cp.probes, [NODES_PROBE.name]: nodesProbe(nodes) } } }
        : states,
  };
}

const gathered = (context: Context) => ({ context, states: context.states, stamps: {} });
const status = (context: Context): Record<string, HostStatus> =>
  Object.fromEntries(gatheredStatus(gathered(context)).hosts.map((host) => [host.name, host]));

const nodes = 'ready cp-1 True\nversion cp-1 v1.36.3\nready w-1 Unknown\nversion w-1 v1.36.3\nready w-2 True\nversion w-2 v1.36.3';

describe('the status of a cluster with a host that could not be read', () => {
  test('says why, what the API has of its node, and nothing of what only the host knows', () => {
    const { 'w-1': silent, 'w-2': other } = status(unreadable(['w-1'], { nodes }));
    expect(silent).toMatchObject({
      node: 'Unknown',
      version: 'v1.36.3',
      units: [],
      summary: 'not read',
      certificates: '-',
      error: { code: 'AUTH_REFUSED', message: 'it refused the login', hint: 'Check the user.' },
    });
    expect(other).toMatchObject({ node: 'Ready', summary: '7/7 active' });
    expect(other).not.toHaveProperty('error');
  });

  /** Of w-2, which has no name in the cluster file, and this address. */
  function namelessAt(address: string): HostStatus {
    const context = unreadable(['w-2'], { nodes });
    const host = { ...context.unread![0]!.host, name: address, address, privateAddress: address, named: false };
    const cluster = { ...context.cluster, hosts: context.cluster.hosts.with(-1, host) };
    return status({ ...context, cluster, unread: [{ host, error }] })[address]!;
  }

  test('finds the node of one without a name by what the state directory knows of its address', () => {
    expect(namelessAt(contextOf().cluster.hosts.at(-1)!.address)).toMatchObject({ node: 'Ready', version: 'v1.36.3' });
  });

  test('claims no absent node where nobody told of nodes, or the host’s name is not known', () => {
    expect(Object.values(status(unreadable(['cp-1']))).map(({ node }) => node)).toEqual(['Unknown', 'Unknown', 'Unknown']);
    expect(namelessAt('10.0.0.99').node).toBe('Unknown');
    expect(status(unreadable(['w-1'], { nodes: 'ready cp-1 True' }))['w-1']!.node).toBe('absent');
  });

  test('is there too when the silent one’s address is only known to itself', () => {
    const addressless = unreadable(['cp-1'], { as: ({ privateAddress: _, ...host }) => ({ ...host, address: 'cp.example.org' }) });
    expect(status(addressless)['w-1']).toMatchObject({ summary: '7/7 active' });
  });
});

describe('drift', () => {
  test('is found on the hosts that were read, and unknown of the other', () => {
    const context = unreadable(['w-1']);
    const w2 = context.states['w-2']!;
    const stopped = { ...w2, units: { ...w2.units, 'kubelet.service': { ...w2.units['kubelet.service']!, active: 'inactive' as const } } };
    const { drift, notCompared } = driftOf(gathered({ ...context, states: { ...context.states, 'w-2': stopped } }));
    expect([drift.map(({ step }) => step), notCompared]).toEqual([['w-2/kubelet/unit'], ['w-1']]);
  });

  test('is unknown of all hosts whose files name one that only it could tell the address of', () => {
    const addressless = unreadable(['cp-1'], { as: ({ privateAddress: _, ...host }) => ({ ...host, address: 'cp.example.org' }) });
    expect(driftOf(gathered(addressless))).toEqual({ drift: [], pending: undefined, notCompared: ['cp-1', 'w-1', 'w-2'] });
  });
});

describe('the text of status', () => {
  const said = (problems: Problem[], { context = unreadable([], { nodes }), columns = 80 } = {}): string => {
    const ok = !problems.some(({ severity }) => severity === 'error');
    const report = { ...gatheredStatus(gathered(context)), ok, problems };
    return statusText({ report, problem: undefined, comparison: undefined }, { paint: (_, words) => words, columns });
  };
  const firstLine = (problems: Problem[]): string => said(problems).split('\n')[0]!;
  const scheduler: Problem = { severity: 'error', hosts: [], what: 'no kube-scheduler leads', next: 'look at its log' };
  const ending: Problem = { severity: 'warning', hosts: ['w-1'], what: 'a certificate ends within 30 days', next: 'slipway certs renew' };

  test('is calm only when nothing is wrong', () => {
    expect(firstLine([])).toMatch(/^prod is healthy: Kubernetes \d+\.\d+\.\d+ on 3 hosts\.$/);
    expect(firstLine([ending])).toBe('prod works, but w-1: a certificate ends within 30 days. Next: slipway certs renew');
  });

  test('keeps what is wrong with a host that was read, where the same is with a silent one', () => {
    const cordoned: Problem = { severity: 'warning', hosts: ['w-1', 'w-2'], what: 'it is cordoned' };
    const text = said([scheduler, cordoned, ending], { context: unreadable(['w-1'], { nodes }) });
    expect(text.split('\n').filter((line) => line.startsWith('warning'))).toEqual(['warning w-2: it is cordoned']);
  });

  test('has the cause and what to do in its first line, and below the table the rest', () => {
    const text = said([scheduler, ending]);
    expect(text.split('\n')[0]).toBe('prod is unhealthy: no kube-scheduler leads. Next: look at its log');
    expect(text).toContain('\n\nwarning w-1: a certificate ends within 30 days\n  next: slipway certs renew');
  });

  test('says once what is wrong with a host that could not be read', () => {
    const silent: Problem = { severity: 'error', hosts: ['w-1'], what: 'it refused the login' };
    const follows: Problem = { severity: 'error', hosts: ['w-1'], what: 'the node is Unknown' };
    const text = said([silent, follows], { context: unreadable(['w-1'], { nodes }) });
    expect(text).toContain('\n\nw-1 could not be read: it refused the login [AUTH_REFUSED]\n');
    expect(text).not.toContain('the node is Unknown');
  });

  test('is a list where the terminal is too narrow for a table', () => {
    const text = said([], { columns: 60 });
    expect(text).toMatch(/^w-1\n {2}roles +worker\n {2}node +Unknown\n {2}version +v1\.36\.3\n/m);
    expect(Math.max(...text.split('\n').map((line) => line.length))).toBeLessThanOrEqual(60);
  });
});
