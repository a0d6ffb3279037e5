import { isSlipwayError } from '../base/errors.ts';
import type { Asker } from './asker.ts';
import type { Target } from './target.ts';
import { dial, type DialOptions, type Link } from './transport.ts';

/** Connections to jump hosts, each opened once and shared by all hosts behind it: sshd starts refusing at ten concurrent logins. */
export interface Hops {
  /** The connection to the last jump host of the chain; undefined for an empty chain. */
  through(chain: readonly Target[], options: Omit<DialOptions, 'via'>): Promise<Link | undefined>;
  close(): Promise<void>;
}

interface Hop {
  opening: Promise<Link>;
  link?: Link;
}

/** The password of a jump host is not that of the hosts behind it. */
function askerOfHop(asker: Asker): Asker {
  return {
    ...asker,
    secret: (question, verdict) => asker.secret(question.kind === 'password' ? { ...question, kind: 'jump-password' } : question, verdict),
  };
}

/** A refusal is cached: it would repeat for the next host, and jump hosts lock out clients that fail often. */
const isRefusal = (error: unknown): boolean => isSlipwayError(error) && /^(AUTH_|HOST_KEY_|PASSWORD_WITHHELD)/.test(error.code);

export function createHops(): Hops {
  const hops = new Map<string, Hop>();

  const open = async (chain: readonly Target[], options: Omit<DialOptions, 'via'>): Promise<Link> =>
    dial(chain.at(-1)!, { ...options, asker: askerOfHop(options.asker), via: await through(chain.slice(0, -1), options) });

  const through: Hops['through'] = async (chain, options) => {
    if (chain.length === 0) return undefined;
    const key = chain.map(({ user, address, port }) => `${user}@[${address}]:${port}`).join(' ');
    const existing = hops.get(key);
    if (existing !== undefined && existing.link?.lost() === undefined) return existing.opening;
    const hop: Hop = { opening: open(chain, options) };
    hops.set(key, hop);
    try {
      return (hop.link = await hop.opening);
    } catch (error) {
      if (hops.get(key) === hop && !isRefusal(error)) hops.delete(key);
      throw error;
    }
  };

  return {
    through,
    async close() {
      const links = await Promise.all([...hops.values()].map(({ opening }) => opening.catch(() => undefined)));
      hops.clear();
      // Close in reverse order, because each connection runs over the one opened before it.
      for (const link of links.reverse()) await link?.close();
    },
  };
}
