import type { Role } from '../../../config/cluster.ts';
import { roleNamed } from './host-list.ts';

const IP = 'ip(?:v4)?(?:add?r[a-z]*)?(?:es)?';
const headings = (...patterns: string[]): RegExp[] => patterns.map((pattern) => new RegExp(`^(?:${pattern})$`));

/** For each field, the headings that may hold it, best first. A column goes to the first field that asks for it. */
const HEADINGS = {
  privateAddress: headings(`(?:private|internal|lan)(?:${IP}|address)`),
  address: headings(
    `ansible(?:ssh)?host|ssh(?:host|address|${IP})`,
    `(?:public|external|management|mgmt)(?:${IP}|address)`,
    `(?:host|node|server|primary)?(?:${IP}|add?resse?s?)`,
  ),
  name: headings(
    'nodename',
    'names?',
    '(?:host|server|machine|vm|instance|device)names?',
    '(?:node|server|machine|host)s?',
    'fqdn|dns(?:name)?',
  ),
  dnsName: headings('fqdn|dns(?:name)?', 'hosts?', 'hostnames?'),
  user: headings('(?:ansible|ssh|login)?user(?:name)?|login'),
  port: headings('(?:ansible|ssh)?port'),
  identityFile: headings('identityfile|(?:ssh|private)key(?:file|path)?|key(?:file|path)'),
  jump: headings('jump(?:host)?|proxyjump|bastion'),
  roles: headings('(?:node|k8s|kubernetes|cluster)?roles?'),
} as const;

export type Column = keyof typeof HEADINGS;

/** The index of each column that a header row has. Empty if no column could identify a host. */
export function columnsOf(header: readonly string[]): ReadonlyMap<Column, number> {
  const plain = header.map((heading) => heading.toLowerCase().replaceAll(/[^a-z\d]/g, ''));
  const columns = new Map<Column, number>();
  for (const [column, patterns] of Object.entries(HEADINGS) as [Column, readonly RegExp[]][]) {
    const taken = [...columns.values()];
    const index = patterns
      .map((pattern) => plain.findIndex((heading, i) => !taken.includes(i) && pattern.test(heading)))
      .find((i) => i >= 0);
    if (index !== undefined) columns.set(column, index);
  }
  return columns.has('address') || columns.has('privateAddress') || columns.has('name') ? columns : new Map();
}

/** The roles in a cell such as `Control Plane` or `master, worker`; undefined if any word in it is not a role. */
export function rolesIn(cell: string): Role[] | undefined {
  const roles = cell.split(/[,;+/|&]| and /).flatMap((part) => roleNamed(part.trim()) ?? part.trim().split(/\s+/).map(roleNamed));
  return roles.every((role) => role !== undefined) ? roles : undefined;
}

/** Whether the text contains something like an IPv4 address, valid or not. */
export const hasAddress = (text: string): boolean => /(?<![\w.-])\d{1,3}\.\d{1,3}\.\d{1,3}\.[\d[]/.test(text);
