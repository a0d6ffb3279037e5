import { SlipwayError } from '../base/errors.ts';
import { list } from '../base/words.ts';

/** A file that came from the state directory, as one host has it. */
export interface HostCopy {
  host: string;
  path: string;
  text: string;
}

/** The copies on all hosts, by the reference that they were written from, such as `authority:etcd`. */
export type HostCopies = ReadonlyMap<string, readonly HostCopy[]>;

/**
 * The copy that contains every item of all the other copies. Hosts may have subsets during a rotation. Any other difference means that one
 * copy is wrong, and choosing it would break the cluster. `itemsOf` returns no items for a damaged file. Throws RECOVERY_KEYS_MISSING,
 * RECOVERY_KEYS_DIFFER (refused).
 */
export function mostCompleteCopy(copies: HostCopies, ref: string, itemsOf: (text: string) => string[]): { text: string; items: string[] } {
  const readable = (copies.get(ref) ?? []).map((copy) => ({ ...copy, items: itemsOf(copy.text) })).filter(({ items }) => items.length > 0);
  if (readable.length === 0) throw missingCopy(copies, ref);
  const fullest = readable.reduce((a, b) => (b.items.length > a.items.length ? b : a));
  const differing = readable.filter(({ items }) => items.some((item) => !fullest.items.includes(item)));
  if (differing.length === 0) return fullest;
  throw new SlipwayError(
    `${fullest.path} on ${fullest.host} differs from the file on ${list([...new Set(differing.map(({ host }) => host))])}`,
    {
      code: 'RECOVERY_KEYS_DIFFER',
      category: 'refused',
      where: { host: fullest.host, file: fullest.path },
      hint: 'find out which host works with its file, copy that file to the others, and run slipway state recover again',
    },
  );
}

export function missingCopy(copies: HostCopies, ref: string): SlipwayError {
  const [first] = copies.get(ref) ?? [];
  return new SlipwayError(`no control plane or etcd member that could be read has a usable ${first?.path ?? ref.replace(':', ' ')}`, {
    code: 'RECOVERY_KEYS_MISSING',
    category: 'refused',
    hint: 'make the other control planes and etcd members reachable; if none of them has the file, use a backup: slipway restore FILE',
  });
}
