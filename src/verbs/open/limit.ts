import { SlipwayError } from '../../base/errors.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { didYouMean } from '../../config/suggest.ts';
import { wasRead, type Context } from '../../phases/context/context.ts';
import { stateDirectory } from '../../pki/state.ts';
import { readNodeNames } from '../node-names.ts';

/** The hosts that a command-line argument may refer to. */
export interface KnownHosts extends Pick<Cluster, 'hosts'> {
  /** As Context.nodeNames: the names that plans and hints use. */
  nodeNames?: Readonly<Record<string, string>>;
}

/** Reads the state directory next to `file` only if an argument matches no host in the cluster file. Throws as readNodeNames. */
export async function knownHosts(
  { name, hosts }: Cluster,
  { file, given }: { file: string; given: readonly string[] },
): Promise<KnownHosts> {
  return notInFile(hosts, given).length === 0 ? { hosts } : { hosts, nodeNames: await readNodeNames(stateDirectory(file, name)) };
}

/**
 * The hosts that --limit selects, in cluster file order; a leading ! excludes a host. Undefined without a limit. Throws HOST_UNKNOWN
 * (usage) with all unknown names, and LIMIT_EMPTY (usage) if no host is left.
 */
export function limitTo(cluster: KnownHosts, given: readonly string[]): readonly string[] | undefined {
  if (given.length === 0) return undefined;
  const what = '--limit: ';
  const words = split(given);
  const named = hostsNamed(cluster, words.map(bare), what);
  const [excluded, included] = [true, false].map((excluding) => named.filter((_, i) => isExcluding(words[i]!) === excluding));
  const names = cluster.hosts.map(({ name }) => name);
  const left = names.filter((name) => (included!.length === 0 || included!.includes(name)) && !excluded!.includes(name));
  if (left.length > 0) return left;
  throw new SlipwayError(`${what}no host is left`, { code: 'LIMIT_EMPTY', category: 'usage', hint: `hosts: ${names.join(', ')}` });
}

/** The hosts given as arguments to a verb, in cluster file order. Throws HOST_UNKNOWN (usage). */
export function hostsFromArguments(cluster: KnownHosts, given: readonly string[]): string[] {
  const named = hostsNamed(cluster, split(given), '');
  return cluster.hosts.flatMap(({ name }) => (named.includes(name) ? [name] : []));
}

/**
 * Refuses a recorded node name that the host no longer reports, because hosts may have swapped addresses. `hosts` are
 * those of the cluster file.
 * @throws SlipwayError HOST_NAME_INVALID (refused).
 */
export function refuseMoved(context: Context, { hosts, given }: { hosts: readonly Host[]; given: readonly string[] }): void {
  const words = notInFile(hosts, given);
  for (const host of context.cluster.hosts.filter((one) => !one.named && wasRead(context, one))) {
    const was = context.nodeNames?.[host.address];
    if (was === undefined || was === host.name || ![was, host.name].some((name) => words.includes(name))) continue;
    throw new SlipwayError(`${host.address} was ${was}, and is ${host.name} now`, {
      code: 'HOST_NAME_INVALID',
      category: 'refused',
      where: { host: host.name },
      hint: 'give the address of the host that is meant',
    });
  }
}

const notInFile = (hosts: readonly Host[], given: readonly string[]): string[] =>
  split(given)
    .map(bare)
    .filter((word) => inFile(hosts, word).length === 0);
const split = (given: readonly string[]): string[] => given.flatMap((text) => text.split(',')).map((word) => word.trim());
const isExcluding = (word: string): boolean => word.startsWith('!');
const bare = (word: string): string => (isExcluding(word) ? word.slice(1).trim() : word);
/** Several hosts may be behind one address. */
function inFile(hosts: readonly Host[], word: string): Host[] {
  const named = hosts.filter(({ name }) => name === word);
  return named.length > 0 ? named : hosts.filter(({ address }) => address === word);
}

/**
 * Resolves each argument to the host's name in the cluster file, which is its address if it has no name. The file takes precedence over
 * recorded node names. `what` is the prefix of error messages.
 */
function hostsNamed({ hosts, nodeNames = {} }: KnownHosts, words: readonly string[], what: string): string[] {
  const names = hosts.map(({ name }) => name);
  const noted = (word: string): Host | undefined => hosts.find(({ named, address }) => !named && nodeNames[address] === word);
  const found = words.map((word) => {
    const meant = inFile(hosts, word);
    if (meant.length < 2) return (meant[0] ?? noted(word))?.name;
    throw new SlipwayError(`${what}${meant.length} hosts are behind ${word}`, {
      code: 'HOST_UNKNOWN',
      category: 'usage',
      hint: `give one of their names: ${meant.map(({ name }) => name).join(', ')}`,
    });
  });
  const unknown = words.filter((_, i) => found[i] === undefined);
  if (unknown.length === 0) return found as string[];
  const guesses = unknown.flatMap((word) => didYouMean(word, names) ?? []);
  throw new SlipwayError(`${what}there is no host ${unknown.map((word) => word || '(an empty name)').join(', ')} in the cluster file`, {
    code: 'HOST_UNKNOWN',
    category: 'usage',
    hint: guesses.length === unknown.length ? `did you mean ${guesses.join(',')}?` : `hosts: ${names.join(', ')}`,
  });
}
