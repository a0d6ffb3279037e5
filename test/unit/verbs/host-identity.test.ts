import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { remove } from '../../../playbooks/remove.ts';
import { declarations } from '../../../src/components/declare.ts';
import { isSlipwayError } from '../../../src/base/errors.ts';
import type { Cluster } from '../../../src/config/cluster.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { Facts } from '../../../src/facts/facts.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { normalize } from '../../../src/phases/context/normalize.ts';
import type { Issued } from '../../../src/pki/types.ts';
import { refuseWrongHosts, refuseNamesOfOthers } from '../../../src/checks/guards/host-identity.ts';
import { noteNodeNames, readNodeNames } from '../../../src/verbs/node-names.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf } from '../phases/context.ts';
import { clusterOf, healthy, hosts } from '../preflight/hosts.ts';

interface Telling {
  spec?: string;
  /** What w-1 says of itself. */
  w1?: Partial<Facts>;
  named?: boolean;
  /** Who is not read. */
  without?: string;
  states?: Context['states'];
}

/** Three hosts that the file knows by DNS names: what they are called and where they live they tell themselves. */
function told({ spec, w1 = {}, named = false, without, states = {} }: Telling): Context {
  const base = clusterOf(spec);
  const address = (name: string): string => `${name}.example`;
  const cluster: Cluster = {
    ...base,
    hosts: base.hosts.map((host) => ({ ...host, named, address: address(host.name), name: named ? host.name : address(host.name) })),
  };
  const facts = Object.fromEntries(
    Object.entries(hosts)
      .filter(([name]) => name !== without)
      .map(([name, ip]) => [named ? name : address(name), { ...healthy(name, ip), ...(name === 'w-1' ? w1 : {}) }]),
  );
  return { ...contextOf(spec), ...normalize(cluster, facts), states };
}

function refusal(context: Context): string | undefined {
  try {
    refuseWrongHosts(context);
    return undefined;
  } catch (error) {
    if (!isSlipwayError(error)) throw error;
    expect(error).toMatchObject({ category: 'refused', where: { host: expect.any(String) } });
    return `${error.code} ${error.message}`;
  }
}

const living = (address: string): Partial<Facts> => ({
  routes: [{ destination: 'default', via: undefined, device: 'eth0', source: address }],
});

test('hosts may say who they are and where they live', () => {
  expect(refusal(told({}))).toBeUndefined();
  expect(refusal(told({ named: true }))).toBeUndefined();
  expect(refusal(contextOf())).toBeUndefined();
});

describe('a host cannot be called', () => {
  test.each([
    ['localhost', 'is the loopback name of every host'],
    ['localhost.localdomain', 'is the loopback name of every host'],
    ['kubernetes', 'is the name of the Kubernetes API in the cluster'],
    ['kubernetes.default.svc', 'is a name that Services have in the cluster'],
    ['api.kube-system.svc.cluster.local', 'is a name that Services have in the cluster'],
    ['api.example.com', 'is used by the API'],
    ['lb.example.com', 'is used by the API'],
    ['w-2', 'is also used by w-2.example'],
  ])('%s', (hostname, complaint) => {
    const spec = '  api: { endpoint: { host: lb.example.com, port: 6443 }, certSANs: [api.example.com] }';
    expect(refusal(told({ spec, w1: { hostname } }))).toBe(`HOST_NAME_INVALID ${hostname}: its name ${hostname} ${complaint}`);
  });

  test.each([{ hostname: 'cp-1.example' }, { cluster: { host: 'cp-1.example' } }])('as another is reached, even for a moment: %j', (w1) => {
    const context = told({ w1 });
    expect(context.cluster.hosts.map(({ name }) => name)).toEqual(['cp-1', 'w-1.example', 'w-2']);
    expect(refusal(context)).toBe('HOST_NAME_INVALID w-1.example: its name cp-1.example is the address of cp-1');
  });

  test('as a node that the cluster has, when it has never been one', () => {
    const states = { 'cp-1': { ...emptyState, probes: { [NODES_PROBE.name]: nodesProbe('version w-7 v1.36.3\n') } } };
    expect(refusal(told({ w1: { hostname: 'w-7' }, states }))).toMatch(
      /^HOST_NAME_INVALID .* calls itself w-7, and the cluster has a node of that name/,
    );
    expect(refusal(told({ w1: { hostname: 'w-7', cluster: { host: 'w-7' } }, states }))).toBeUndefined();
  });

  test('and keeps no plan for others from being made', () => {
    expect(refusal({ ...told({ w1: { hostname: 'localhost' } }), limit: ['cp-1', 'w-2'] })).toBeUndefined();
  });

  test('otherwise than the file says', () => {
    const context = told({ named: true, w1: { hostname: 'kubernetes.default.svc' } });
    expect(refusal(context)).toBeUndefined();
    expect(context.cluster.hosts[1]!.name).toBe('w-1');
  });
});

describe('a host cannot live', () => {
  test.each([
    ['10.96.0.1', 'w-1: its address 10.96.0.1 is inside serviceCidr, 10.96.0.0/16'],
    ['10.244.3.1', 'w-1: its address 10.244.3.1 is inside podCidr, 10.244.0.0/16'],
    ['10.0.0.100', 'w-1: its address 10.0.0.100 is used by the API'],
    ['203.0.113.9', 'w-1: its address 203.0.113.9 is used by the API'],
  ])('at %s', (address, message) => {
    const spec = '  api: { endpoint: { host: 10.0.0.100, port: 6443 }, certSANs: [203.0.113.9] }';
    expect(refusal(told({ spec, w1: living(address) }))).toBe(`HOST_ADDRESS_INVALID ${message}`);
  });

  test('where another does', () => {
    const context = told({ w1: living('10.0.0.11') });
    expect(() => refuseWrongHosts(context)).toThrow('2 names and addresses do not belong to their hosts');
  });

  test.each(['127.0.0.1', '0.0.0.0', '169.254.1.1'])('at %s, which is not even asked about', (address) => {
    const context = told({ w1: living(address) });
    expect(refusal(context)).toBeUndefined();
    const names = declarations(context, context.cluster.hosts[1]!).flatMap(({ declaration }) => declaration.certificates ?? []);
    expect(names.flatMap(({ ipAddresses }) => ipAddresses)).toEqual(['10.0.0.21']);
  });
});

describe('what the state directory knows of hosts', () => {
  const nodeNames = { 'cp-1.example': 'cp-1', 'w-1.example': 'w-1', 'w-2.example': 'w-2' };
  const states = {
    'cp-1': { ...emptyState, probes: { [NODES_PROBE.name]: nodesProbe('ready w-1 True\nready w-2 True\nready w-7 True') } },
  };
  const issued = (address: string): Issued => ({ issuedFor: { 'IP addresses': address }, notAfter: 1 }) as unknown as Issued;
  const inventory = { authorities: {}, secrets: {}, certificates: { 'w-2/kubelet-server': issued('10.0.0.22') } };
  /** A run for w-1, which says that it was installed as that. */
  const claiming = (host: string, w1: Partial<Facts> = {}): Context => ({
    ...told({ w1: { cluster: { host }, ...w1 }, without: 'w-2', states }),
    ...{ limit: [host], nodeNames, inventory },
  });

  test('keeps the name of one that is not read', () => {
    expect(refusal(claiming('w-1'))).toBeUndefined();
    expect(refusal(claiming('w-2'))).toBe('HOST_NAME_INVALID w-2: its name w-2 belongs to w-2.example, but is reported by w-1.example');
  });

  test('and its address', () => {
    expect(refusal(claiming('w-1', living('10.0.0.22')))).toBe(
      'HOST_ADDRESS_INVALID w-1: its address 10.0.0.22 is also used by w-2.example',
    );
  });

  test('and the name of a node that the file does not have', () => {
    expect(refusal(claiming('w-7'))).toBe('HOST_NAME_INVALID w-7: its name w-7 is that of another node: w-1.example is w-1');
  });

  test('and lets none be removed or admitted under a new name while its node stays', () => {
    expect(refusal(claiming('ghost'))).toBe('HOST_NAME_INVALID ghost: its name ghost is not that of its node: w-1.example is w-1');
    expect(() => refuseNamesOfOthers(claiming('ghost'))).toThrow('w-1.example is w-1');
  });

  test('by its certificate, where no name was noted yet', () => {
    const context = claiming('w-2');
    const all = context.cluster.hosts.with(2, { ...context.cluster.hosts[2]!, privateAddress: '10.0.0.22', located: true });
    expect(refusal({ ...context, nodeNames: {}, cluster: { ...context.cluster, hosts: all } })).toMatch(/w-2 belongs to w-2.example/);
    // One of the two has left.
    const twice = { ...inventory, certificates: { 'w-9/kubelet-server': issued('10.0.0.22'), ...inventory.certificates } };
    expect(refusal({ ...context, nodeNames: {}, inventory: twice, cluster: { ...context.cluster, hosts: all } })).toBeUndefined();
  });

  test('lets no other node be removed in the place of a host', () => {
    expect(remove({} as Parameters<typeof remove>[0]).checks).toContain(refuseNamesOfOthers);
    expect(() => refuseNamesOfOthers(claiming('w-1'))).not.toThrow();
    expect(() => refuseNamesOfOthers(claiming('w-2'))).toThrow('belongs to w-2.example');
    expect(() => refuseNamesOfOthers({ ...told({ w1: { cluster: { host: 'w-2' } } }), limit: ['w-2'] })).toThrow('is also used by');
  });

  test.each([
    ['a host move', { 'old.example': 'w-1' }],
    ['a host move to where a removed one was', { 'old.example': 'w-1', 'w-1.example': 'w-9' }],
    ['a host move to where another one was', { 'old.example': 'w-1', 'w-1.example': 'w-2' }],
    ['two hosts exchange their addresses', { 'w-1.example': 'w-2', 'w-2.example': 'w-1' }],
  ])('lets %s', (_, before) => {
    const context = told({ w1: { cluster: { host: 'w-1' } }, states });
    const facts = { ...context.facts, 'w-2': { ...context.facts['w-2']!, cluster: { host: 'w-2' } } };
    expect(refusal({ ...context, facts, nodeNames: before })).toBeUndefined();
  });

  test('is noted of the hosts of a run alone, each name at its last address', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'slipway-names-'));
    const context = told({});
    await noteNodeNames(directory, told({ named: true }));
    expect(await readNodeNames(directory)).toEqual({});
    await noteNodeNames(directory, context);
    await noteNodeNames(directory, { ...told({ w1: { hostname: 'w-2' } }), limit: ['cp-1'] });
    expect(await readNodeNames(directory)).toEqual(nodeNames);
    const moved = context.cluster.hosts.with(1, { ...context.cluster.hosts[1]!, address: 'new.example' });
    await noteNodeNames(directory, { ...context, cluster: { ...context.cluster, hosts: moved } });
    expect(await readNodeNames(directory)).toEqual({ 'cp-1.example': 'cp-1', 'new.example': 'w-1', 'w-2.example': 'w-2' });
    await rm(directory, { recursive: true });
  });
});
