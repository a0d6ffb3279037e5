/** Additions to a list, by the key of the item that they follow. */
export type Placed<T> = Readonly<Record<string, readonly T[]>>;

/** The items, each followed by the additions for its key. */
export function interleave<T>(items: readonly T[], keyOf: (item: T) => string, additions: readonly (Placed<T> | undefined)[]): T[] {
  return items.flatMap((item) => [item, ...additions.flatMap((placed) => placed?.[keyOf(item)] ?? [])]);
}
