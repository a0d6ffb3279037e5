import { expect, test } from '@jest/globals';
import type { Facts } from '../../../src/facts/facts.ts';
import { findings } from './hosts.ts';

const drops = (facts: Facts): Facts => ({ ...facts, firewall: { ...facts.firewall, ufw: true } });
const ours = (facts: Facts): Facts => ({ ...facts, leftovers: [{ of: 'slipway', path: '/var/lib/slipway' }], cluster: { name: 'prod' } });
const blocked = (why: string) => ({
  passages: [{ from: 'w-1', to: 'cp-1', protocol: 'tcp' as const, port: 6443, by: 'kube-apiserver', state: 'blocked' as const, why }],
  sizes: [],
  silent: {},
});
const errors = (why: string, change: (facts: Facts) => Facts): string[] =>
  findings({ network: blocked(why), facts: { 'cp-1': change } }).filter((line) => line.startsWith('error reachability'));

test('a firewall that the plan opens keeps nobody out of a new host, but does of one that is installed', () => {
  expect(errors('Connection timed out', (facts) => facts)).toHaveLength(1);
  expect(errors('Connection timed out', drops)).toEqual([]);
  expect(errors('Connection timed out', (facts) => ours(drops(facts)))).toHaveLength(1);
});

test('nor does that of an installed host, where it has yet to be told of the caller', () => {
  const admitting = (cidr: string, port: number) => (facts: Facts) =>
    ours(drops({ ...facts, firewall: { ...facts.firewall, admitted: [{ cidr, port }] } }));
  expect(errors('Connection timed out', admitting('10.0.0.11/32', 6443))).toEqual([]);
  expect(errors('Connection timed out', admitting('10.0.0.0/24', 10250))).toEqual([]);
  expect(errors('Connection timed out', admitting('10.0.0.0/24', 6443))).toHaveLength(1);
});

test('a limited run need not tell a host that has nothing yet', () => {
  const found = findings({ network: blocked('Connection timed out'), facts: { 'cp-1': drops }, limit: ['w-1'] });
  expect(found.filter((line) => line.startsWith('error'))).toEqual([]);
});

test('a host that may not send is not helped by that', () => {
  expect(errors('Operation not permitted', drops)).toHaveLength(1);
});

test('an installed node without a firewall blocks the overlay port until its node networks are updated', () => {
  const passage = { ...blocked('nothing arrives').passages[0]!, protocol: 'udp' as const, port: 8472, by: 'flanneld' };
  const found = (run: { limit?: string[] }): string[] =>
    findings({
      network: { passages: [passage], sizes: [], silent: {} },
      facts: { 'cp-1': (facts) => ours({ ...facts, firewall: { ...facts.firewall, admitted: [{ cidr: '10.0.0.11/32', port: 8472 }] } }) },
      ...run,
    }).filter((line) => line.startsWith('error reachability'));
  expect(found({})).toEqual([]);
  expect(found({ limit: ['w-1'] })).toEqual([expect.stringContaining('does not allow the new hosts yet')]);
});
