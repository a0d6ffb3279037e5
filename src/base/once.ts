/** The same, computed once for each object: for objects that never change. */
export function once<K extends object, T>(compute: (of: K) => T): (of: K) => T {
  const known = new WeakMap<K, { value: T }>();
  return (of) => {
    const found = known.get(of) ?? { value: compute(of) };
    known.set(of, found);
    return found.value;
  };
}

/** The same for texts. All are kept until the program ends: for those that many hosts have in common. */
export function oncePerText<T>(compute: (text: string) => T): (text: string) => T {
  const known = new Map<string, { value: T }>();
  return (text) => {
    const found = known.get(text) ?? { value: compute(text) };
    known.set(text, found);
    return found.value;
  };
}

/** How many values `onceForEqual` compares with: a host has up to so many files from one template. */
const RECENT = 4;

/**
 * The same for plain data that never changes, and that one host after the other comes with: what is equal to one of the last few is not computed again.
 * Objects of classes are never equal, nor, unlike to `isDeepStrictEqual`, those with keys in another order: a template or a digest sees that order.
 */
export function onceForEqual<K, T>(compute: (of: K) => T): (of: K) => T {
  const recent: { of: K; value: T }[] = [];
  return (of) => {
    const at = recent.findIndex((known) => isEqual(known.of, of));
    const found = at < 0 ? { of, value: compute(of) } : recent.splice(at, 1)[0]!;
    if (recent.unshift(found) > RECENT) recent.pop();
    return found.value;
  };
}

function isEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (Array.isArray(a)) return Array.isArray(b) && a.length === b.length && a.every((item, i) => isEqual(item, b[i]));
  if (!isPlain(a) || !isPlain(b)) return false;
  const keys = Object.keys(a);
  return isEqual(keys, Object.keys(b)) && keys.every((key) => isEqual(a[key], b[key]));
}

const isPlain = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
