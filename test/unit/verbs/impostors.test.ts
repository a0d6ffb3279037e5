import { describe, expect, test } from '@jest/globals';
import { declarations } from '../../../src/components/declare.ts';
import { isSlipwayError } from '../../../src/base/errors.ts';
import type { Cluster } from '../../../src/config/cluster.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { Facts } from '../../../src/facts/facts.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { normalise } from '../../../src/phases/context/normalise.ts';
import { refuseImpostors } from '../../../src/verbs/guards/impostors.ts';
import { contextOf } from '../phases/context.ts';
import { clusterOf, healthy, hosts } from '../preflight/hosts.ts';

interface Telling {
  spec?: string;
  /** What w-1 says of itself. */
  w1?: Partial<Facts>;
  named?: boolean;
  states?: Context['states'];
}

/** Three hosts that the file knows by DNS names: what they are called and where they live they tell themselves. */
function told({ spec, w1 = {}, named = false, states = {} }: Telling): Context {
  const base = clusterOf(spec);
  const address = (name: string): string => `${name}.example`;
  const cluster: Cluster = {
    ...base,
    hosts: base.hosts.map((host) => ({ ...host, named, address: address(host.name), name: named ? host.name : address(host.name) })),
  };
  const facts = Object.fromEntries(
    Object.entries(hosts).map(([name, ip]) => [named ? name : address(name), { ...healthy(name, ip), ...(name === 'w-1' ? w1 : {}) }]),
  );
  return { ...contextOf(spec), ...normalise(cluster, facts), states };
}

function refusal(context: Context): string | undefined {
  try {
    refuseImpostors(context);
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
    ['localhost', 'means every host itself'],
    ['localhost.localdomain', 'means every host itself'],
    ['kubernetes', 'is the name of the Kubernetes API in the cluster'],
    ['kubernetes.default.svc', 'is a name that Services have in the cluster'],
    ['api.kube-system.svc.cluster.local', 'is a name that Services have in the cluster'],
    ['api.example.com', 'is one that the API has'],
    ['lb.example.com', 'is one that the API has'],
    ['w-2', 'is also that of w-2.example'],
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
    const states = { 'cp-1': { ...emptyState, probes: { [NODES_PROBE.name]: 'version w-7 v1.36.3\n' } } };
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
    ['10.96.0.1', 'w-1: its address 10.96.0.1 lies in serviceCidr, 10.96.0.0/16'],
    ['10.244.3.1', 'w-1: its address 10.244.3.1 lies in podCidr, 10.244.0.0/16'],
    ['10.0.0.100', 'w-1: its address 10.0.0.100 is one that the API has'],
    ['203.0.113.9', 'w-1: its address 203.0.113.9 is one that the API has'],
  ])('at %s', (address, message) => {
    const spec = '  api: { endpoint: { host: 10.0.0.100, port: 6443 }, certSANs: [203.0.113.9] }';
    expect(refusal(told({ spec, w1: living(address) }))).toBe(`HOST_ADDRESS_INVALID ${message}`);
  });

  test('where another does', () => {
    const context = told({ w1: living('10.0.0.11') });
    expect(() => refuseImpostors(context)).toThrow('2 names and addresses are not their hosts’ own');
  });

  test.each(['127.0.0.1', '0.0.0.0', '169.254.1.1'])('at %s, which is not even asked about', (address) => {
    const context = told({ w1: living(address) });
    expect(refusal(context)).toBeUndefined();
    const names = declarations(context, context.cluster.hosts[1]!).flatMap(({ declaration }) => declaration.certificates ?? []);
    expect(names.flatMap(({ ipAddresses }) => ipAddresses)).toEqual(['10.0.0.21']);
  });
});
