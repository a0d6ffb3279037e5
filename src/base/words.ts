/** `a`, `a and b`, `a, b and c`. */
export function list(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)!}`;
}

/** The most names that are listed in full. */
export const FEW = 6;

/** Like `list`, but a long list is shortened to a count and the first few names. */
export function several(names: readonly string[], things = 'hosts'): string {
  return names.length <= FEW ? list(names) : `${names.length} ${things} (${names.slice(0, 5).join(', ')}, ...)`;
}

/** Describes many hosts by the few exceptions: `all 300 hosts`, `all hosts but cp-1`. Undefined when that would not be shorter. */
export function nearlyAll(hosts: readonly string[], all: readonly string[]): string | undefined {
  if (hosts.length <= FEW || all.length - hosts.length > FEW) return undefined;
  const others = all.filter((name) => !hosts.includes(name));
  return others.length === 0 ? `all ${all.length} hosts` : `all hosts but ${list(others)}`;
}

/** `1 host`, `2 hosts`. */
export function count(n: number, noun: string, plural = `${noun}s`): string {
  return `${n} ${n === 1 ? noun : plural}`;
}

/** `a, b and 3 more`: the first `shown` words and a count of the rest. */
export function andMore(words: readonly string[], shown: number): string {
  return `${words.slice(0, shown).join(', ')}${words.length > shown ? ` and ${words.length - shown} more` : ''}`;
}

/** Formats bytes as KiB, MiB or GiB. */
export function size(bytes: number): string {
  if (bytes < 2 ** 20) return `${Math.ceil(bytes / 2 ** 10)} KiB`;
  const gib = bytes / 2 ** 30;
  return gib >= 1 ? `${Number(gib.toFixed(1))} GiB` : `${Math.round(bytes / 2 ** 20)} MiB`;
}

/** Formats milliseconds in a single unit: `40 s`, `7 min`, `5 h`, `12 days`. */
export function age(milliseconds: number): string {
  const seconds = Math.max(0, Math.floor(milliseconds / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86400)} days`;
}

/** Milliseconds since 1970 as `2027-03-01 12:00 UTC`. */
export const minute = (time: number): string => `${new Date(time).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
