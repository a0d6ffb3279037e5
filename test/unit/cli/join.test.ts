import { expect, test } from '@jest/globals';
import { withHost } from '../../../src/verbs/join.ts';
import { parseCluster } from '../../../src/config/parse.ts';

const fileOf = (...hosts: string[]): string =>
  `apiVersion: slipway.dev/v1\nkind: Cluster\nmetadata: { name: c }\nspec:\n  hosts:\n${hosts.map((host) => `    - { ${host} }\n`).join('')}`;

test.each([
  ['where the file names etcd for each control plane', fileOf('name: a, address: 10.0.0.1, roles: [control-plane, etcd]'), ['a', 'b']],
  ['where control planes keep etcd without a word', fileOf('name: a, address: 10.0.0.1, roles: [control-plane]'), ['a', 'b']],
  [
    'where etcd has hosts of its own',
    fileOf('name: a, address: 10.0.0.1, roles: [control-plane]', 'name: e, address: 10.0.0.9, roles: [etcd]'),
    ['e'],
  ],
])('a control plane that is added has etcd as the others do, %s', (_, before, members) => {
  const text = withHost(before, { added: { name: 'b', address: '10.0.0.2', roles: ['control-plane'] }, file: 'cluster.yaml' });
  const { cluster } = parseCluster(text, 'cluster.yaml');
  expect(cluster.hosts.filter(({ roles }) => roles.includes('etcd')).map(({ name }) => name)).toEqual(members);
});

test('a host that the file has by now is not written twice', () => {
  const before = fileOf('name: a, address: 10.0.0.1, roles: [control-plane]', 'name: b, address: 10.0.0.2');
  expect(withHost(before, { added: { name: 'b', address: '10.0.0.2' }, file: 'cluster.yaml' })).toBe(before);
});

test('no host that is added takes etcd from control planes that keep it without a word', () => {
  const before = fileOf('name: a, address: 10.0.0.1, roles: [control-plane]');
  const adding = (...roles: ('control-plane' | 'etcd')[]): string =>
    withHost(before, { added: { name: 'b', address: '10.0.0.2', roles }, file: 'cluster.yaml' });
  expect(adding('control-plane', 'etcd')).toBe(adding('control-plane'));
  expect(() => adding('etcd')).toThrow('--role etcd would take etcd from a');
});

test('a host is asked for its private address where all others have one', () => {
  const before = 'spec:\n  hosts:\n    - { name: a, address: 203.0.113.1, privateAddress: 10.0.0.1, roles: [control-plane] }\n';
  const added = { name: 'b', address: '203.0.113.2' };
  expect(() => withHost(before, { added, file: 'cluster.yaml' })).toThrow('203.0.113.2 is given none');
  expect(withHost(before, { added: { ...added, privateAddress: '10.0.0.2' }, file: 'cluster.yaml' })).toContain('privateAddress: 10.0.0.2');
});
