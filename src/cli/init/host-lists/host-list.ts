import type * as z from 'zod';
import type { Role } from '../../../config/cluster.ts';
import * as fields from '../../../config/fields.ts';
import { MAX_ENTRIES } from '../../../config/input-limits.ts';
import { show } from '../../../config/issues.ts';
import { nodeNameComplaint } from '../../../config/syntax.ts';
import type { HostEntry } from '../hosts-input.ts';
import { TOO_MANY_HOSTS } from './ranges.ts';

/** The first thing in a host list that cannot be read. */
export class HostListError extends Error {
  constructor(problem: string, line?: number) {
    super(line === undefined ? problem : `line ${line}: ${problem}`);
  }
}

/** A host as its source has it, not validated yet. An empty string counts as missing. */
export interface SourceHost {
  address: string | undefined;
  privateAddress?: string | undefined;
  name?: string | undefined;
  user?: string | undefined;
  port?: string | undefined;
  identityFile?: string | undefined;
  jump?: readonly string[] | undefined;
  roles?: readonly Role[] | undefined;
}

/** Collects what a reader finds: the hosts, and everything in the source that does not reach the cluster file as it is. */
export interface Collector {
  /** Throws HostListError for an invalid field, and for the first host above the limit. */
  add(host: SourceHost, line?: number): void;
  /** Subjects with the same difference are reported together. Never pass the value of a setting: it may be a password. */
  differs(difference: string, subject: string): void;
  result(): { hosts: HostEntry[]; differences: string[] };
}

export function createCollector(): Collector {
  const hosts: HostEntry[] = [];
  const differences = new Map<string, Set<string>>();
  const differs: Collector['differs'] = (difference, subject) =>
    void differences.set(difference, (differences.get(difference) ?? new Set<string>()).add(subject));
  return {
    add(host, line) {
      if (hosts.length === MAX_ENTRIES) throw new HostListError(`there are ${TOO_MANY_HOSTS}`, line);
      hosts.push(toEntry(host, { line, differs }));
    },
    differs,
    result: () => ({ hosts, differences: [...differences].map(([difference, subjects]) => `${difference}: ${[...subjects].join(', ')}`) }),
  };
}

function toEntry(host: SourceHost, { line, differs }: { line: number | undefined; differs: Collector['differs'] }): HostEntry {
  const fail = (problem: string): never => {
    throw new HostListError(line === undefined && host.name ? `${host.name}: ${problem}` : problem, line);
  };
  const checked = (what: string, value: string, field: z.ZodType): string => {
    const issue = field.safeParse(value).error?.issues[0];
    return issue === undefined ? value : fail(`the ${what} ${show(value)} ${issue.message}`);
  };
  const withoutPrefix = (address: string): string => {
    // Address management tools export 10.0.0.11/24. An address that ends in .0 is more likely a network, and is refused below.
    const [, bare] = /^((?:\d+\.){3}[1-9]\d*)\/\d{1,2}$/.exec(address) ?? [];
    if (bare !== undefined) differs('prefix length removed', address);
    return bare ?? address;
  };
  const { user, identityFile, jump = [], roles = [] } = host;
  const address = checked('address', withoutPrefix(host.address ?? ''), fields.sshAddress);
  const privateAddress = host.privateAddress && checked('private address', withoutPrefix(host.privateAddress), fields.privateAddress);
  const name = host.name && host.name !== address ? nodeName(host.name, differs) : undefined;
  const port = host.port ? Number(host.port) : undefined;
  if (port !== undefined && !fields.port.safeParse(port).success) fail(`the port ${show(host.port)} is not a number from 1 to 65535`);
  return {
    address,
    ...(privateAddress && privateAddress !== address && { privateAddress }),
    ...(name !== undefined && { name }),
    ...(user && { user: checked('user', user, fields.userName) }),
    ...(port !== undefined && port !== 22 && { port }),
    ...(identityFile && { identityFile }),
    ...(jump.length > 0 && { jump: jump.map((hop) => checked('jump host', hop, fields.jump)) }),
    ...(roles.length > 0 && { roles: ROLES.filter((role) => roles.includes(role)) }),
  };
}

function nodeName(given: string, differs: Collector['differs']): string | undefined {
  const name = given.toLowerCase().replaceAll('_', '-');
  if (nodeNameComplaint(name) !== undefined) {
    differs("not a valid node name, so the host's own hostname is used", show(given));
    return undefined;
  }
  if (name !== given) differs('renamed, because node names are lowercase and have no underscores', `${given} to ${name}`);
  return name;
}

export const ROLES = ['control-plane', 'etcd', 'worker'] as const satisfies readonly Role[];

const ROLE_WORDS: readonly (readonly [Role, RegExp])[] = [
  ['control-plane', /^(?:master|control(?:plane|ler)?|cp|server)(?:node)?s?$/],
  ['etcd', /^etcd(?:node)?s?$/],
  ['worker', /^(?:node|(?:worker|agent|minion)(?:node)?)s?$/],
];

/** The role that a group or a table cell names, in the words of the common installers: `kube_control_plane`, `Masters`, `k3s-agent`. */
export function roleNamed(word: string): Role | undefined {
  const plain = word
    .toLowerCase()
    .replaceAll(/[-_ ]/g, '')
    .replace(/^(?:kubernetes|kube|k8s|k3s|rke2)/, '');
  return ROLE_WORDS.find(([, pattern]) => pattern.test(plain))?.[0];
}

/** Whether the word names a jump host or load balancer, which is not a cluster node. */
export const isInfrastructure = (word: string): boolean =>
  /^(?:bastion|jump(?:host|box|server)?|(?:ex)?lb|loadbalancer|haproxy)s?$/.test(word.toLowerCase().replaceAll(/[-_ ]/g, ''));

export type Mapping = Readonly<Record<string, unknown>>;

export const mappingOf = (value: unknown): Mapping =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Mapping) : {};

export const textOf = (value: unknown): string | undefined =>
  typeof value === 'number' || (typeof value === 'string' && value !== '') ? String(value) : undefined;
