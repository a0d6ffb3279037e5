import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { DNS_CACHE, DNS_CACHE_FILE } from '../../../src/components/dns-cache.ts';
import { ALL_TASKS } from '../../../src/providers/runtime/containerd/containerd.ts';
import { DNS_CACHE_PODS, dnsCachePodsProbe } from '../../../src/view/dns-cache-pods.ts';
import { clusterOf, findings } from './hosts.ts';

const root = mkdtempSync(join(tmpdir(), 'slipway-dns-cache-'));
afterAll(() => rmSync(root, { recursive: true }));

function write(path: string, text: string): void {
  mkdirSync(dirname(root + path), { recursive: true });
  writeFileSync(root + path, text);
}

/** As containerd leaves it; without `first`, its name server, the process has ended. */
function task(pid: number, pod: string, { first = '', type = 'sandbox', runtime = 'containerd' }): void {
  const [namespace, name] = pod.split('/');
  const said = { 'container-type': type, 'sandbox-id': 'id', 'sandbox-name': name, 'sandbox-namespace': namespace, 'sandbox-uid': 'uid' };
  const annotations = Object.fromEntries(Object.entries(said).map(([key, value]) => [`io.kubernetes.cri.${key}`, value]));
  const bundle = `/run/${runtime}/io.containerd.runtime.v2.task/k8s.io/${pid}`;
  write(`${bundle}/config.json`, JSON.stringify({ annotations }));
  write(`${bundle}/init.pid`, String(pid));
  if (first !== '') write(`/proc/${pid}/root/etc/resolv.conf`, `search cluster.local\nnameserver ${first}\nnameserver 10.96.0.10\n`);
}

test.each(['sh', 'bash'])('%s finds the pods that run and name the cache, where there is one', (shell) => {
  const script = dnsCachePodsProbe(ALL_TASKS).script.replaceAll(/\/(run|proc|etc\/slipway)\//g, `${root}$&`);
  const printed = (): string => spawnSync(shell, ['-c', script], { encoding: 'utf8' }).stdout;
  task(1, 'shop/stopped', {});
  task(2, 'shop/web', { first: DNS_CACHE });
  task(3, 'shop/web', { first: DNS_CACHE, type: 'container' });
  task(4, 'shop/other', { first: `${DNS_CACHE}0` });
  task(5, 'shop/beside-docker', { first: DNS_CACHE, runtime: 'slipway-containerd' });
  rmSync(root + DNS_CACHE_FILE, { force: true });
  expect(printed()).toBe('');
  write(DNS_CACHE_FILE, '');
  expect(printed()).toBe('shop/web\nshop/beside-docker\n');
});

test.each([
  ['{ nodeLocalCache: false }', 'shop/web', 1],
  ['false', 'shop/web', 1],
  ['{ nodeLocalCache: retiring }', 'shop/web', 0],
  ['{ nodeLocalCache: true }', 'shop/web', 0],
  ['{ nodeLocalCache: false }', 'slipway-verify-1a2b/echo-0', 0],
])('with coredns: %s, the pod %s that asks the cache makes %i refusals', (coredns, pod, refusals) => {
  const cluster = clusterOf(`  addons: { coredns: ${coredns} }`);
  expect(findings({ cluster, probes: { 'w-1': { [DNS_CACHE_PODS]: pod } } })).toHaveLength(refusals);
});

test('a repair is not refused for pods that ask a cache which it leaves where it is', () => {
  expect(findings({ probes: { 'w-1': { [DNS_CACHE_PODS]: 'shop/web' } }, intent: { verb: 'repair' } })).toEqual([]);
});
