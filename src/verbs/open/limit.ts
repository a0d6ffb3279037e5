import { SlipwayError } from '../../base/errors.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import { didYouMean } from '../../config/suggest.ts';
import { wasRead, type Context } from '../../phases/context/context.ts';
import { stateDirectory } from '../../pki/state.ts';
import { readNodeNames } from '../node-names.ts';

/** Whom a word of the command line may mean. */
export interface KnownHosts extends Pick<Cluster, 'hosts'> {
  /** As Context.nodeNames: plans and hints call the hosts so. */
  nodeNames?: Readonly<Record<string, string>>;
}

/** Looks into the state directory beside `file` only for words that the file does not have. Throws as readNodeNames. */
export async function knownHosts(
  { name, hosts }: Cluster,
  { file, given }: { file: string; given: readonly string[] },
): Promise<KnownHosts> {
  return notInFile(hosts, given).length === 0 ? { hosts } : { hosts, nodeNames: await readNodeNames(stateDirectory(file, name)) };
}

/**
 * The hosts that --limit names, in the order of the file; with ! before them, all but these. Undefined without a limit. Throws HOST_UNKNOWN (usage)
 * for all names at once that are not there, LIMIT_EMPTY (usage) when no host is left.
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

/** Hosts that a verb is told, in the order of the file. Throws HOST_UNKNOWN (usage). */
export function hostsTold(cluster: KnownHosts, given: readonly string[]): string[] {
  const named = hostsNamed(cluster, split(given), '');
  return cluster.hosts.flatMap(({ name }) => (named.includes(name) ? [name] : []));
}

/**
 * What was noted holds only while the hosts agree: they may have changed places since. `hosts` are those of the file.
 *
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

/** For each word, the host as the cluster file calls it: by name, or by address where it gives no name. What the file says goes before what was noted. `what` begins the error. */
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
