import { expect, test } from '@jest/globals';
import type { Cluster, Host } from '../../../src/config/cluster.ts';
import { healthCheckIntervals, returnSeconds } from '../../../src/providers/endpoint/node-local/haproxy.ts';
import { contextOf } from '../phases/context.ts';
import { contentsOf, type Differences } from './written.ts';

const of = (nodes: number): Cluster => {
  const { cluster } = contextOf();
  return { ...cluster, hosts: Array.from({ length: nodes }, (): Host => ({ ...cluster.hosts[0]!, roles: ['worker'] })) };
};
const sizes = Array.from({ length: 640 }, (_, i) => i + 1);

test('all nodes together ask an API server fifty times a second at the most, whether it is up or down', () => {
  for (const nodes of sizes)
    for (const pause of Object.values(healthCheckIntervals(of(nodes)))) expect((nodes * 1000) / pause).toBeLessThanOrEqual(50);
  expect([3, 30, 300].map((nodes) => healthCheckIntervals(of(nodes)))).toEqual([
    { up: 1000, down: 200 },
    { up: 1000, down: 800 },
    { up: 6400, down: 6400 },
  ]);
});

test('one node more changes what the others have six times on the way to 640', () => {
  const changes = sizes.filter((nodes) => healthCheckIntervals(of(nodes)).down !== healthCheckIntervals(of(nodes + 1)).down && nodes < 640);
  expect(changes).toEqual([10, 20, 40, 80, 160, 320]);
});

test('the next API server goes when the nodes know that the one before is back', () => {
  expect([3, 160, 300].map((nodes) => returnSeconds(of(nodes)))).toEqual([0, 0, 8]);
});

test('an API server that is leaving is turned away from only where there is another', () => {
  const checksOf = (change?: Differences['cluster']): string[] =>
    contentsOf('w-1', { cluster: change })['/etc/slipway/api-endpoint/haproxy.cfg']!.match(/(?<=uri )\S+|L7OKC/g)!;
  const allAlike = (cluster: Cluster): Cluster => ({
    ...cluster,
    hosts: cluster.hosts.map((host) => ({ ...host, roles: cluster.hosts[0]!.roles })),
  });
  expect(checksOf()).toEqual(['/readyz?exclude=shutdown&exclude=etcd&exclude=etcd-readiness']);
  expect(checksOf(allAlike)).toEqual(['/readyz', 'L7OKC']);
});
