import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { APPLY_FIREWALL_RULES } from '../../../src/components/forwarding.ts';
import { contentsOf } from './written.ts';

const [FOLLOW] = /^follow_links\(\) \{$[^]*?^\}$/m.exec(contentsOf('w-1')[APPLY_FIREWALL_RULES]!)!;

/** What is seen at one look: which start of flanneld it is, its state, and the numbers of the node's link and of the tunnel; 0: there is none. */
type Look = [start: string, state: string, link: number, tunnel: number];

/** The looks at which flanneld is restarted, counted from 0. */
async function restartsAt(looks: readonly Look[]): Promise<number[]> {
  const world = `set -eu
ip() { echo "$w_link: eth0"; }
cat() { [ "$w_tunnel" != 0 ] && echo "$w_tunnel"; }
systemctl() { case $* in show*) echo "$w_start" ;; *is-active*) [ "$w_state" = active ] ;; *try-restart*) echo "$w_look" ;; esac; }
look() { w_look=$1 w_start=$2 w_state=$3 w_link=$4 w_tunnel=$5; follow_links; }`;
  const calls = looks.map((look, index) => `look ${index} ${look.join(' ')}`);
  const { stdout } = await promisify(execFile)('sh', ['-c', [world, FOLLOW, ...calls].join('\n')]);
  return stdout.match(/\d+/g)?.map(Number) ?? [];
}

const WELL: Look = ['first', 'active', 2, 5];

test.each<[string, Look]>([
  ['its tunnel is gone', ['first', 'active', 2, 0]],
  ['it has made its tunnel again', ['first', 'active', 2, 6]],
  ['the link of the node was made anew', ['first', 'active', 3, 6]],
])('flanneld is restarted once when %s', async (_, look) => {
  const after: Look = ['second', 'active', look[2], 7];
  expect(await restartsAt([WELL, WELL, look, after, after])).toEqual([2]);
});

test.each<[string, Look[]]>([
  ['when the watch begins', []],
  ['later', [WELL]],
])('flanneld is left alone that replaces the tunnel of other settings as it starts, %s', async (_, before) => {
  const after: Look = ['second', 'active', 2, 6];
  expect(await restartsAt([...before, ['second', 'activating', 2, 5], after, after])).toEqual([]);
});
