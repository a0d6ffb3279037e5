/** Groups items by key. Keys and items keep their original order. */
export function groupBy<T, K>(all: Iterable<T>, key: (one: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const one of all) {
    const own = key(one);
    const group = groups.get(own);
    if (group === undefined) groups.set(own, [one]);
    else group.push(one);
  }
  return groups;
}
