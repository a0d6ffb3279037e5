import { writeFile } from 'node:fs/promises';
import ipaddr from 'ipaddr.js';
import { SlipwayError } from '../base/errors.ts';
import { attempt, run } from './command.ts';
import { installRules, removeRules, type Service } from './firewall.ts';
import { hostLink } from './layout.ts';
import type { LabHostRecord, LabRecord } from './record.ts';

/** The second octets of the 10.x networks that labs use. They avoid the usual pod and Service networks. */
const seconds = Array.from({ length: 32 }, (_, i) => 64 + ((i + 22) % 32));

/**
 * Picks an unused lab number, and the first 10.x.NUMBER prefix that overlaps no route on this machine. Routes to 10.0.0.0/8 or a large part
 * of it (a corporate VPN) are ignored, because the lab's more specific route wins. Throws LAB_NO_NETWORK if all are in use.
 */
export function freeNetwork(routes: string, taken: readonly number[]): { number: number; prefix: string } {
  const networks = networksOf(routes);
  for (let number = 1; number < 255; number += 1) {
    if (taken.includes(number)) continue;
    const prefix = seconds.map((second) => `10.${String(second)}.${String(number)}`).find((each) => !meets(networks, each));
    if (prefix !== undefined) return { number, prefix };
  }
  throw new SlipwayError('every network of the lab is in use', {
    code: 'LAB_NO_NETWORK',
    category: 'refused',
    hint: 'Take a lab down: `slipway lab status` lists them.',
  });
}

/** Whether this /24, given as its first three octets, overlaps no route on this machine. */
export function isFree(routes: string, prefix: string): boolean {
  return !meets(networksOf(routes), prefix);
}

type Network = [address: ipaddr.IPv4, bits: number];

function networksOf(routes: string): Network[] {
  return [...routes.matchAll(/\b10(?:\.\d+){1,3}(?:\/\d+)?(?=\s)/g)].map(([text]) => parseNetwork(text)).filter(([, bits]) => bits >= 12);
}

function meets(networks: readonly Network[], prefix: string): boolean {
  const ours = ipaddr.IPv4.parse(`${prefix}.0`);
  return networks.some(([address, bits]) => ours.match(address, Math.min(bits, 24)));
}

function parseNetwork(text: string): Network {
  const [address = '', bits = '32'] = text.split('/');
  return [ipaddr.IPv4.parse(address), Number(bits)];
}

export async function routesOfMachine(): Promise<string> {
  return run('ip', ['-4', 'route', 'show', 'table', 'all']);
}

/** Idempotently creates the bridge, its address and the rules. Throws LAB_NO_NETWORK if this machine's routing bypasses the bridge. */
export async function networkUp(lab: LabRecord, services: readonly Service[]): Promise<void> {
  if ((await attempt('ip', ['link', 'show', lab.bridge])).exitCode !== 0) await run('ip', ['link', 'add', lab.bridge, 'type', 'bridge']);
  await run('ip', ['addr', 'replace', `${lab.gateway}/24`, 'dev', lab.bridge]);
  await run('ip', ['link', 'set', lab.bridge, 'up']);
  await requireRouteTo(lab);
  // Retry ARP for a host that is still booting after 50 ms, instead of after a second.
  await writeFile(`/proc/sys/net/ipv4/neigh/${lab.bridge}/retrans_time_ms`, '50');
  await installRules(lab, services);
  // Also for an offline lab: a rejected packet fails at once, and is counted.
  await writeFile(`/proc/sys/net/ipv4/conf/${lab.bridge}/forwarding`, '1');
  // Traffic to a Service without a rule leaves a host by its default route, and this machine must not forward it.
  if (!(await attempt('ip', ['rule', 'show'])).stdout.includes(`iif ${lab.bridge} `)) await run('ip', ['rule', 'add', ...serviceRule(lab)]);
}

/** Throws LAB_NO_NETWORK if a routing table with higher priority matches the lab's network. Its route wins even with a shorter prefix. */
async function requireRouteTo({ name, range, bridge, hosts }: LabRecord): Promise<void> {
  const { stdout, stderr } = await attempt('ip', ['route', 'get', hosts[0]!.address]);
  if (stdout.includes(` dev ${bridge} `)) return;
  throw new SlipwayError(`this machine does not send packets for ${range} to the lab's bridge ${bridge}`, {
    code: 'LAB_NO_NETWORK',
    category: 'refused',
    evidence: `${stdout}${stderr}`.trim(),
    hint: `A VPN may be capturing them: see \`ip rule\`. Disconnect it, or run \`ip rule add to ${range} lookup main pref 1\`, and try again; \`slipway lab down --name ${name}\` removes what is there.`,
  });
}

function serviceRule(lab: LabRecord): string[] {
  return ['iif', lab.bridge, 'to', lab.serviceCidr, 'unreachable', 'pref', '1086'];
}

/** Removes whatever exists of the lab's network. */
export async function networkDown(lab: LabRecord): Promise<void> {
  while ((await attempt('ip', ['rule', 'del', ...serviceRule(lab)])).exitCode === 0);
  for (const host of lab.hosts) await attempt('ip', ['link', 'del', hostLink(host.machine)]);
  await attempt('ip', ['link', 'del', lab.bridge]);
  await removeRules(lab);
}

/** Disconnects or reconnects a host's network link. */
export async function setLink(host: LabHostRecord, state: 'up' | 'down'): Promise<void> {
  await run('ip', ['link', 'set', hostLink(host.machine), state]);
}

/** Whether the host's link is up. Undefined if the host is off and so has no link. */
export async function linkIsUp(host: LabHostRecord): Promise<boolean | undefined> {
  const { exitCode, stdout } = await attempt('ip', ['link', 'show', hostLink(host.machine)]);
  return exitCode === 0 ? /[<,]UP[,>]/.test(stdout) : undefined;
}
