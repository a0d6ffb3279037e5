import { createHash } from 'node:crypto';

/** Above EACH_OTHER hosts, each one tests the next in a ring, which covers them all, and DRAWN others that vary with the seed. */
const EACH_OTHER = 50;
const DRAWN = 4;

/** The peers that the item at index `at` tests: itself, and all others or a sample. Testing every pair grows quadratically. */
export function someOf<T>(all: readonly T[], { at, seed }: { at: number; seed: string }): T[] {
  if (all.length <= EACH_OTHER) return [...all];
  const drawn = createHash('sha256').update(seed).digest();
  const steps = new Set([0, 1, ...Array.from({ length: DRAWN }, (_, i) => drawn.readUInt32BE(4 * i) % all.length)]);
  return [...steps].map((step) => all[(at + step) % all.length]!);
}
