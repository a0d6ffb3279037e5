/** Memoizes a function by object identity. Use it only for immutable objects. */
export function once<K extends object, T>(compute: (of: K) => T): (of: K) => T {
  const known = new WeakMap<K, { value: T }>();
  return (of) => {
    const found = known.get(of) ?? { value: compute(of) };
    known.set(of, found);
    return found.value;
  };
}

/** Memoizes a function by string. Results are kept until the process exits, so use it for strings that many hosts share. */
export function oncePerText<T>(compute: (text: string) => T): (text: string) => T {
  const known = new Map<string, { value: T }>();
  return (text) => {
    const found = known.get(text) ?? { value: compute(text) };
    known.set(text, found);
    return found.value;
  };
}

/** How many recent values `onceForEqual` compares with: the most files that a host gets from one template. */
const RECENT = 4;

/**
 * Memoizes a function of immutable plain data that repeats from host to host, by deep comparison with the last few arguments. Class
 * instances are never deeply equal. Unlike in `isDeepStrictEqual`, key order matters, because templates and digests depend on it.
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
