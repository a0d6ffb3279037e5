// The iptables rules that keep a lab's traffic in. Every rule carries a comment that names its owner, and is found again by that comment.
import { attempt, run } from './command.ts';
import type { LabRecord } from './record.ts';

/** A port outside the lab that its hosts may reach, such as the package mirror's. */
export interface Service {
  address: string;
  protocol: 'tcp' | 'udp';
  port: number;
}

/**
 * IPv4 ranges that are not routed on the internet: private, shared, loopback, link-local, documentation, benchmarking, multicast and
 * reserved (RFC 6890).
 */
const NON_PUBLIC = [
  ...['0.0.0.0/8', '10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '169.254.0.0/16', '172.16.0.0/12', '192.0.0.0/24'],
  ...['192.0.2.0/24', '192.168.0.0/16', '198.18.0.0/15', '198.51.100.0/24', '203.0.113.0/24', '224.0.0.0/3'],
];

/**
 * One rule for each counter. DNS and NTP, which an operating system uses on its own, are counted separately. A reset ends a TCP connection
 * without a retry.
 */
const REJECTIONS = [
  ...['-p tcp --dport 53', '-p tcp'].map((match) => `${match} -j REJECT --reject-with tcp-reset`),
  ...['-p udp --dport 53', '-p udp --dport 123', '-p udp', ''].map((match) => `${match} -j REJECT`),
];

const ownerOf = ({ name }: LabRecord): string => `slipway-lab ${name}`;

/** Decides about packets that leave the lab's network. */
const outboundChain = ({ bridge }: LabRecord): string => `${bridge}-outbound`;

/** Rejects packets, and counts them by protocol and port. */
const refusalChain = ({ bridge }: LabRecord): string => `${bridge}-refused`;

/** Installs the lab's rules in one step, replacing those that it has. */
export async function installRules(lab: LabRecord, services: readonly Service[]): Promise<void> {
  const { bridge, gateway, range, offline } = lab;
  const [outbound, refusal] = [outboundChain(lab), refusalChain(lab)];
  const filter = [
    // Docker sets the FORWARD policy to DROP, which also applies to bridged packets once br_netfilter is loaded.
    `-I FORWARD -i ${bridge} -o ${bridge} -j ACCEPT`,
    `-I FORWARD -i ${bridge} ! -o ${bridge} -j ${outbound}`,
    // Packets from another lab are left to that lab's rules, which reject and count them.
    `-I FORWARD ! -i slab+ -o ${bridge} -j DROP`,
    `-I FORWARD ! -i ${bridge} -o ${bridge} -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`,
    // This machine's other addresses count as outside; the gateway is part of the lab, unless the lab is offline.
    `-I INPUT -i ${bridge} ${offline ? '' : `! -d ${gateway}`} -m conntrack --ctstate NEW -j ${outbound}`,
    ...outboundRules(lab, services).map((rule) => `-A ${outbound} ${rule}`),
    ...REJECTIONS.map((rule) => `-A ${refusal} ${rule}`),
  ];
  // Matched by interface, not by destination: hosts send to pods of other hosts over the bridge, under their own addresses.
  const nat = offline ? [] : [`-I POSTROUTING -s ${range} ! -o ${bridge} -j MASQUERADE`];
  const owner = ownerOf(lab);
  const declarations = [outbound, refusal].map((chain) => `:${chain} - [0:0]`);
  const outside = (rule: string): boolean => !rule.startsWith(`-D ${bridge}-`);
  await commit({
    filter: [...declarations, ...(await deletionsOf(owner, 'filter')).filter(outside), ...filter.map((rule) => ownedBy(owner, rule))],
    nat: [...(await deletionsOf(owner, 'nat')), ...nat.map((rule) => ownedBy(owner, rule))],
  });
}

function outboundRules(lab: LabRecord, services: readonly Service[]): string[] {
  const refuse = `-j ${refusalChain(lab)}`;
  if (lab.offline) return [refuse];
  return [
    ...services.map(({ address, protocol, port }) => `-d ${address} -p ${protocol} --dport ${String(port)} -j ACCEPT`),
    ...(lab.allow ?? []).map((network) => `-d ${network} -j ACCEPT`),
    ...(lab.mirrorOnly === true ? [refuse] : [...NON_PUBLIC.map((network) => `-d ${network} ${refuse}`), '-j ACCEPT']),
  ];
}

/** Removes whatever is there of the lab's rules. */
export async function removeRules(lab: LabRecord): Promise<void> {
  await commit({ filter: await deletionsOf(ownerOf(lab), 'filter'), nat: await deletionsOf(ownerOf(lab), 'nat') });
  for (const chain of [outboundChain(lab), refusalChain(lab)]) await attempt('iptables', ['-w', '-X', chain]);
}

type Table = 'filter' | 'nat';

export const ownedBy = (owner: string, rule: string): string => `${rule} -m comment --comment "${owner}"`;

/** A `-D` line for each rule of this owner. */
export async function deletionsOf(owner: string, table: Table): Promise<string[]> {
  const rules = (await run('iptables', ['-w', '-t', table, '-S'])).split('\n');
  return rules.filter((rule) => rule.includes(` --comment "${owner}"`)).map((rule) => rule.replace(/^-A/, '-D'));
}

/** Applies these lines of iptables-restore, each table atomically, and leaves all other rules alone. */
export async function commit(tables: Partial<Record<Table, readonly string[]>>): Promise<void> {
  const sections = Object.entries(tables).flatMap(([table, lines]) => (lines.length === 0 ? [] : [`*${table}`, ...lines, 'COMMIT']));
  if (sections.length > 0) await run('iptables-restore', ['-w', '--noflush'], { input: `${sections.join('\n')}\n` });
}

/** Packets from a lab's hosts that this machine rejected. */
export interface Refused {
  protocol: 'tcp' | 'udp' | 'other';
  /** Only for the ports that are counted separately: 53 and 123. */
  port?: number;
  packets: number;
}

/** What was rejected since the last `lab up`, without counters that are 0. */
export async function refusedPackets(lab: LabRecord): Promise<Refused[]> {
  return parseRefused(await run('iptables', ['-w', '-L', refusalChain(lab), '-v', '-n', '-x']));
}

/** Reads `iptables -L CHAIN -v -n -x`. */
export function parseRefused(text: string): Refused[] {
  return text.split('\n').flatMap((line) => {
    const [, packets, name] = /^\s*(\d+)\s+\d+\s+REJECT\s+(\S+)\s/.exec(line) ?? [];
    if (packets === undefined || Number(packets) === 0) return [];
    // Newer versions of iptables print the number of the protocol with -n.
    const protocol = name === 'tcp' || name === '6' ? 'tcp' : name === 'udp' || name === '17' ? 'udp' : 'other';
    const port = / dpt:(\d+)/.exec(line)?.[1];
    return [{ protocol, ...(port === undefined ? {} : { port: Number(port) }), packets: Number(packets) }];
  });
}
