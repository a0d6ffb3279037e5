import { sshAddress } from '../../../config/fields.ts';
import { formatLimit, MAX_DEPTH, MAX_ENTRIES } from '../../../config/input-limits.ts';
import { parseJump } from '../../../config/syntax.ts';
import { type Collector, HostListError, isInfrastructure } from './host-list.ts';
import { jumpOfProxyCommand, jumpText } from './jump.ts';
import { TOO_MANY_HOSTS } from './ranges.ts';

/** Every host is compared with every wildcard pattern. */
const MAX_PATTERNS = 1000;

/** The options that a cluster file has fields for. */
const COPIED = new Set(['hostname', 'user', 'port', 'identityfile', 'proxyjump', 'proxycommand']);

interface Block {
  line: number;
  patterns: readonly string[];
  /** By lowercase keyword; only those in COPIED. */
  options: Map<string, string>;
}

type Options = ReadonlyMap<string, string>;

export interface SshConfigReading {
  /** Whether this is the file that ssh reads anyway. Its aliases then stay the addresses, so that all of its options keep applying. */
  isActive: boolean;
  /** `--user`, which takes precedence over the file as it does for ssh. */
  user: string | undefined;
}

/** Reads the hosts of an ssh_config(5) file, without its jump hosts and Git servers. */
export function readSshConfig(text: string, into: Collector, { isActive, user }: SshConfigReading): void {
  const blocks = parseBlocks(text, into, isActive);
  const { aliases, optionsOf } = indexBlocks(blocks);
  const hosts = [...aliases].map(([alias, { line }]) => ({ alias, line, options: optionsOf(alias) }));
  const jumpHosts = new Set(hosts.flatMap(({ options }) => hopsOf(options).map((hop) => parseJump(hop)?.host)));
  const seen = new Map<string, string>();
  for (const { alias, line, options } of hosts) {
    const address = addressOf(alias, options);
    const machine = JSON.stringify([address, options.get('port') ?? '22', hopsOf(options)]);
    if (jumpHosts.has(alias) || jumpHosts.has(address) || isInfrastructure(alias))
      into.differs('skipped, because it is a jump host or load balancer', alias);
    else if (options.get('user') === 'git') into.differs('skipped, because it is a Git server', alias);
    else if (seen.has(machine)) into.differs('skipped, because it is a second alias', `${alias} of ${seen.get(machine)}`);
    else {
      seen.set(machine, alias);
      const login = user === undefined ? options.get('user') : undefined;
      if (user !== undefined && (options.get('user') ?? user) !== user) into.differs('--user replaces the user of', alias);
      if (isActive) into.add({ address: alias, user: login }, line);
      else {
        const jump = jumpChain(options, optionsOf);
        if (jump.length === 0 && (options.get('proxycommand') ?? 'none') !== 'none') into.differs('ProxyCommand not copied for', alias);
        into.add({ name: alias, address, user: login, port: options.get('port'), identityFile: options.get('identityfile'), jump }, line);
      }
    }
  }
}

function parseBlocks(text: string, into: Collector, isActive: boolean): Block[] {
  const blocks: Block[] = [{ line: 1, patterns: ['*'], options: new Map() }];
  for (const [i, line] of text.split('\n').entries()) {
    const [, keyword, rest = ''] = /^(\w+)[\s=]+([^\s=].*)$/.exec(line.replace(/(?:^|\s)#.*/, '').trim()) ?? [];
    if (keyword === undefined) continue;
    const [key, value] = [keyword.toLowerCase(), rest.replaceAll('"', '')];
    if (key === 'host' || key === 'match')
      blocks.push({ line: i + 1, patterns: key === 'host' ? value.split(/\s+/) : [], options: new Map() });
    const { options } = blocks.at(-1)!;
    if (key === 'include') into.differs('included files not read (name them with --host too)', value);
    else if (!COPIED.has(key) && key !== 'host' && !isActive) into.differs('options not copied', keyword);
    else if (COPIED.has(key) && !options.has(key)) options.set(key, value);
  }
  return blocks;
}

const isWildcard = (pattern: string): boolean => /[*?!]/.test(pattern);

function indexBlocks(blocks: readonly Block[]): { aliases: ReadonlyMap<string, Block>; optionsOf: (alias: string) => Options } {
  const named = new Map<string, Block[]>();
  for (const block of blocks)
    for (const alias of block.patterns.filter((pattern) => !isWildcard(pattern))) {
      if (!named.has(alias)) named.set(alias, []);
      named.get(alias)!.push(block);
      // Some of them may be skipped later.
      if (named.size > 2 * MAX_ENTRIES) throw new HostListError(`there are ${TOO_MANY_HOSTS}`);
    }
  if (blocks.flatMap(({ patterns }) => patterns.filter(isWildcard)).length > MAX_PATTERNS)
    throw new HostListError(`there are more than ${formatLimit(MAX_PATTERNS)} wildcard patterns, which is the limit`);
  const wildcards = blocks.flatMap((block) => {
    const patterns = block.patterns.filter(isWildcard);
    const excluded = patterns.flatMap((pattern) => (pattern.startsWith('!') ? [pattern.slice(1)] : []));
    return patterns.length === 0 ? [] : [{ block, patterns, excluded }];
  });
  const optionsOf = (alias: string): Options => {
    const matching = new Set(named.get(alias));
    for (const { block, patterns, excluded } of wildcards) {
      if (excluded.some((pattern) => matches(pattern, alias))) matching.delete(block);
      else if (patterns.some((pattern) => matches(pattern, alias))) matching.add(block);
    }
    // The first value in the file wins, and a Map keeps the last one.
    return new Map([...matching].sort((a, b) => blockOrder(b) - blockOrder(a)).flatMap(({ options }) => [...options]));
  };
  const blockOrder = (block: Block): number => (block === blocks[0] ? 0 : block.line);
  const aliases = [...named].flatMap(([alias, [first]]) => (sshAddress.safeParse(alias).success ? [[alias, first!] as const] : []));
  return { aliases: new Map(aliases), optionsOf };
}

/** Matches `*` and `?` without the exponential backtracking of a regular expression. */
function matches(pattern: string, text: string): boolean {
  let [p, t, star, resume] = [0, 0, -1, 0];
  while (t < text.length) {
    if (pattern[p] === '*') [star, resume] = [p++, t];
    else if (pattern[p] === '?' || pattern[p] === text[t]) [p, t] = [p + 1, t + 1];
    else if (star >= 0) [p, t] = [star + 1, ++resume];
    else return false;
  }
  return /^\**$/.test(pattern.slice(p));
}

const addressOf = (alias: string, options: Options): string => options.get('hostname')?.replaceAll('%h', alias) ?? alias;

function hopsOf(options: Options): string[] {
  const hops = options.get('proxyjump') ?? jumpOfProxyCommand(options.get('proxycommand') ?? '') ?? 'none';
  return hops === 'none' ? [] : hops.split(',');
}

/** The jump hosts from the workstation outwards, with aliases resolved. As in ssh, only the first hop may have jump hosts of its own. */
function jumpChain(options: Options, optionsOf: (alias: string) => Options, visited: readonly string[] = []): string[] {
  return hopsOf(options).flatMap((hop, i) => {
    const { user, host, port } = parseJump(hop) ?? { host: hop };
    if (visited.includes(host)) return [];
    if (visited.length > MAX_DEPTH) throw new HostListError(`the chain of jump hosts is longer than ${MAX_DEPTH}, which is the limit`);
    const own = optionsOf(host);
    const resolved = jumpText({ user: user ?? own.get('user'), host: addressOf(host, own), port: port?.toString() ?? own.get('port') });
    return [...(i === 0 ? jumpChain(own, optionsOf, [...visited, host]) : []), resolved];
  });
}
