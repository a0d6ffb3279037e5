import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { flannel } from '../../../src/providers/network/flannel/verify-routes.ts';
import { clusterOf } from '../preflight/hosts.ts';
import { context, type Situation } from './situation.ts';

const COUNT = 60;
const numbers = Array.from({ length: COUNT }, (_, i) => i);
const addressOf = (i: number): string => `10.0.1.${i + 1}`;

const fleet = clusterOf('  network: { podCidr: 10.244.0.0/16 }');
const cluster: Situation['cluster'] = {
  ...fleet,
  hosts: numbers.map((i) => ({
    ...fleet.hosts[i === 0 ? 0 : 1]!,
    name: `n-${i}`,
    named: true,
    address: addressOf(i),
    privateAddress: addressOf(i),
  })),
};

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'slipway-nodes-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** What the probe prints on a node that has ways to these others; its programs say what the kernel would. */
function printed(own: number, routes: readonly number[], peers = routes): string {
  const situation = context({ ...(cluster ? { cluster } : {}), patience: 0 });
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const environment = file('subnet.env', `FLANNEL_SUBNET=10.244.${own}.1/24\n`);
  const table = file('routes', routes.map((i) => `10.244.${i}.0/24 via 10.244.${i}.0 dev flannel.1 onlink\n`).join(''));
  const fdb = file('fdb', peers.map((i) => `16:74:32:87:cb:e8 dst ${addressOf(i)} self permanent\n`).join(''));
  const programs = `ip() { case $* in *route*) cat ${table} ;; *) echo '7: flannel.1: <BROADCAST,UP,LOWER_UP>' ;; esac; }\nbridge() { cat ${fdb}; }\n`;
  const probe = flannel.probe!(situation.cluster.hosts[own]!, situation)!.replaceAll('/run/flannel/subnet.env', environment);
  return execFileSync('sh', ['-c', programs + probe], { env: { ...process.env, LC_ALL: 'C' } }).toString();
}

const others = (own: number): number[] => numbers.filter((i) => i !== own);

function judged(broken?: string): string {
  const whole = printed(0, others(0));
  // All but their own subnet is the same for every node.
  const seen = numbers.map((i) => [`n-${i}`, whole.replace('10.244.0.1/24', `10.244.${i}.1/24`)]);
  const { ok, message } = flannel.run(
    context({ ...(cluster ? { cluster } : {}), printed: { ...Object.fromEntries(seen), ...(broken ? { 'n-7': broken } : {}) } }),
  );
  return `${ok}: ${message}`;
}

test('nodes of a large cluster tell in a few words that they have a way to all others', () => {
  expect(printed(3, others(3)).length).toBeLessThan(300);
  expect(printed(3, others(3)).split('\n')[2]).toBe(printed(0, others(0)).split('\n')[2]);
  expect(judged()).toBe('pass: vxlan, 60 subnets of 10.244.0.0/16');
});

test.each([
  ['a route is missing', (): string => printed(7, others(7).slice(1)), 'fail: n-7: no route to the pods of n-0 (10.244.0.0/24)'],
  ['a peer is not known', (): string => printed(7, others(7), others(7).slice(1)), 'fail: n-7: flannel.1 does not know the address of n-0'],
  [
    'a route leads to a subnet that nobody has',
    (): string => printed(7, [...others(7).slice(1), 200], others(7)),
    'fail: n-7: its routes do not lead to the pod subnets that the other nodes have',
  ],
])('says that %s', (_, broken, said) => {
  expect(judged(broken())).toBe(said);
});
