import { formatLimit, MAX_ENTRIES } from '../../../config/input-limits.ts';

/** Far above the 253 characters of a DNS name; keeps the expansion of a pattern small. */
const MAX_PATTERN_LENGTH = 2000;

export const TOO_MANY_HOSTS = `more than ${formatLimit(MAX_ENTRIES)} hosts, which is the limit`;
const UNREADABLE = 'has a range that cannot be read; write it as in 10.0.0.[11-14]';

interface Range {
  length: number;
  at(index: number): string;
}

/**
 * Every name that a pattern stands for: `n[1,3,5-7]`, or in Ansible's spelling `n[01:20]`, `n[1:9:2]` and `n[a:f]`.
 * Otherwise what is wrong with it, as a clause that follows the pattern. The names are counted before any is generated.
 */
export function expand(pattern: string): string[] | string {
  if (pattern.length > MAX_PATTERN_LENGTH) return 'is too long for a host';
  // Literal text is at the even indexes, the contents of brackets at the odd ones.
  const parts = pattern.split(/\[([^[\]]+)\]/).map((part, i) => (i % 2 === 0 ? [literal(part)] : part.split(',').map(parseRange)));
  if (!parts.every((ranges) => ranges.every((range) => range !== undefined))) return UNREADABLE;
  const total = parts.reduce((product, ranges) => product * ranges.reduce((sum, { length }) => sum + length, 0), 1);
  if (total > MAX_ENTRIES) return `stands for ${TOO_MANY_HOSTS}`;
  return parts
    .map((ranges) => ranges.flatMap(({ length, at }) => Array.from({ length }, (_, i) => at(i))))
    .reduce((names, endings) => names.flatMap((name) => endings.map((ending) => name + ending)));
}

const literal = (text: string): Range | undefined => (/[[\]]/.test(text) ? undefined : { length: 1, at: () => text });

function parseRange(text: string): Range | undefined {
  const [, first, last = first, step = '1'] = /^(\d{1,15})(?:[-:](\d{1,15})(?::([1-9]\d{0,8}))?)?$/.exec(text) ?? [];
  if (first !== undefined) {
    const width = first.startsWith('0') ? first.length : 0;
    return steps([Number(first), Number(last), Number(step)], (n) => String(n).padStart(width, '0'));
  }
  return /^[a-z]:[a-z]$/.test(text) ? steps([text.charCodeAt(0), text.charCodeAt(2), 1], String.fromCharCode) : undefined;
}

function steps([from, to, step]: readonly [number, number, number], format: (n: number) => string): Range | undefined {
  return to < from ? undefined : { length: Math.floor((to - from) / step) + 1, at: (index) => format(from + index * step) };
}
