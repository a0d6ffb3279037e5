import { isIPv4 } from '../../config/addresses.ts';
import type { Role } from '../../config/cluster.ts';
import { sshAddress, userName } from '../../config/fields.ts';
import { MAX_ENTRIES } from '../../config/input-limits.ts';
import { nodeNameComplaint } from '../../config/syntax.ts';
import type { Facts } from '../../facts/facts.ts';
import { expand, TOO_MANY_HOSTS } from './host-lists/ranges.ts';

/** A host as the user typed it, or as another tool's file lists it. */
export interface HostEntry {
  address: string;
  name?: string | undefined;
  user?: string | undefined;
  port?: number | undefined;
  identityFile?: string | undefined;
  privateAddress?: string | undefined;
  jump?: readonly string[] | undefined;
  /** The roles that the host list gives it, in the order control-plane, etcd, worker. */
  roles?: readonly Role[] | undefined;
}

/** Identifies a host before its hostname is known. */
export function keyOf({ address, port }: HostEntry): string {
  return port === undefined ? address : `${address}:${port}`;
}

/** The name that the user knows the host by. */
export const nameOf = (host: HostEntry, { facts }: { facts: ReadonlyMap<string, Facts> }): string =>
  host.name ?? facts.get(keyOf(host))?.hostname ?? keyOf(host);

/** The host as it would be typed. */
export function hostText({ name, user, address, port }: HostEntry): string {
  return `${name === undefined ? '' : `${name}=`}${user === undefined ? '' : `${user}@`}${address}${port === undefined ? '' : `:${port}`}`;
}

export interface HostList {
  hosts: readonly HostEntry[];
  /** What could not be understood, as sentences; empty when everything was. */
  problems: readonly string[];
}

const MAX_PROBLEMS = 10;

/**
 * Reads a list of hosts, separated by spaces or commas: each `[name=][user@]address[:port]`, where the name and the address may hold ranges
 * in brackets, such as `10.0.0.[11-14]`, `node-[01-03].example.com` or `n[1,3,5-7]`, and an IPv4 address may end in one: `10.0.0.11-14`.
 */
export function parseHostList(text: string): HostList {
  const hosts: HostEntry[] = [];
  const problems: string[] = [];
  for (const word of words(text)) {
    if (hosts.length > MAX_ENTRIES || problems.length === MAX_PROBLEMS) break;
    const entries = parseHost(word);
    if (typeof entries === 'string') problems.push(entries);
    else hosts.push(...entries);
  }
  return { hosts, problems: [...new Set([...problems, ...listProblems(hosts)])] };
}

/** What is wrong with valid hosts as a whole: too many, or duplicates. */
export function listProblems(hosts: readonly HostEntry[]): string[] {
  if (hosts.length > MAX_ENTRIES) return [`these are ${TOO_MANY_HOSTS}`];
  const seen = new Set<string>();
  const problems = new Set<string>();
  for (const { address, port = 22 } of hosts) {
    const key = `${address.toLowerCase().replace(/\.$/, '')}:${port}`;
    if (seen.has(key) && problems.size < MAX_PROBLEMS) problems.add(`${address} is there twice`);
    seen.add(key);
  }
  return [...problems];
}

/** Splits at spaces, commas and semicolons, except inside quotes and the brackets of a range. */
export function words(text: string): string[] {
  return [...text.matchAll(/"([^"]*)"|'([^']*)'|(?:\[[^\][]*\]|[^\s,;]){1,5000}/g)]
    .map(([word, double, single]) => double ?? single ?? word.replaceAll(/\s/g, ''))
    .filter((word) => word !== '');
}

const clip = (word: string): string => (word.length <= 100 ? word : `${word.slice(0, 97)}...`);

/** The hosts that one word stands for, or what is wrong with it. */
export function parseHost(text: string): HostEntry[] | string {
  const word = clip(text);
  const [, name, user, place, portText] = /^(?:([^=@]+)=)?(?:([^@]+)@)?(.*:.*:.*|.+?)(?::(\d+))?$/.exec(text) ?? [];
  if (place === undefined) return `${word} is not a host`;
  const port = portText === undefined ? undefined : Number(portText);
  if (port !== undefined && (port < 1 || port > 65_535)) return `${word} has an invalid port`;
  if (user !== undefined && !userName.safeParse(user).success) return `${word} has an invalid user name`;
  const addresses = expand(lastOctets(place));
  if (typeof addresses === 'string') return `${word} ${addresses}`;
  const names = name === undefined ? undefined : expand(name);
  if (typeof names === 'string') return `${word} ${names}`;
  if (names !== undefined && names.length !== addresses.length)
    return `${word} has ${names.length} names for ${addresses.length} addresses`;
  for (const address of addresses) {
    const checked = sshAddress.safeParse(address);
    if (!checked.success) return `${clip(address)} ${checked.error.issues[0]!.message}`;
  }
  for (const one of names ?? []) {
    const complaint = nodeNameComplaint(one);
    if (complaint !== undefined) return `the name ${one} ${complaint}`;
  }
  return addresses.map((address, i) => ({
    address,
    ...(names !== undefined && { name: names[i] }),
    ...(user !== undefined && { user }),
    ...(port !== undefined && { port }),
  }));
}

/** Rewrites `10.0.0.11-14` as `10.0.0.[11-14]`. Applies only to IPv4 addresses, because names can contain dashes. */
function lastOctets(place: string): string {
  const [, start, from, to] = /^(\d+\.\d+\.\d+\.)(\d+)-(\d+)$/.exec(place) ?? [];
  return start !== undefined && isIPv4(`${start}${from}`) ? `${start}[${from}-${to}]` : place;
}

/** Moves a user or key that all hosts share to the cluster-wide answer. Undefined if they share neither. */
export function withSharedLogin(hosts: readonly HostEntry[]): { hosts: HostEntry[]; user?: string; identityFile?: string } | undefined {
  const [first, ...others] = hosts;
  const shared = (['user', 'identityFile'] as const).filter(
    (field) => first![field] !== undefined && others.every((host) => host[field] === first![field]),
  );
  if (shared.length === 0) return undefined;
  const fields = (of?: HostEntry) => Object.fromEntries(shared.map((field) => [field, of?.[field]]));
  return { ...fields(first), hosts: hosts.map((host) => ({ ...host, ...fields() })) };
}
