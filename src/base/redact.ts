import { quote } from './quote.ts';

/** The placeholder that replaces a secret. */
export const redacted = '***';

/** Shorter secrets are not redacted: that would mask ordinary words, which would make the secret easy to guess. */
const shortestSecret = 4;

/** Limits of the result cache: the longest cached string, in characters, and the number of entries. */
const LONGEST_KEPT = 200;
const MOST_KEPT = 10_000;

export interface Redactor {
  /** Redacts this text from now on, also in base64, JSON, URL and shell encoding. Each long line of a multi-line secret counts too. */
  add(secret: string): void;
  /** Removes the added secrets, private keys, and anything that looks like a token or password. */
  redact(text: string): string;
}

/** The separator between two lines of a key: newlines, also JSON-escaped, and the line prefixes of a log or diff. */
const gap = String.raw`(?:\\+[nr]|[^\w+/=\\-]){1,40}`;
const keyBody = [
  String.raw`(?:${gap}(?:Proc-Type|DEK-Info): [\w,-]{1,80})*`,
  String.raw`(?:${gap}[A-Za-z0-9+/=]{16,})*`,
  // The key's last line, or the partial line of a truncated key.
  String.raw`(?:${gap}[A-Za-z0-9+/=]{1,15}(?=$|${gap}-))?`,
  String.raw`(?:${gap}-----END [A-Z0-9 ]*PRIVATE KEY-----)?`,
].join('');

/**
 * Name suffixes that mark a secret, as in DB_TOKEN. Names without a separator match only if listed, because imagePullSecret is an object
 * name, InvalidToken an error and NOPASSWD a rule.
 */
const nameSuffixes = [
  'client-key-data|clientKeyData|passwd|secretbox|aescbc',
  '(?:client)?secret|(?:access|refresh|auth|api|identity)?token',
  '(?:private|api|access|secretAccess)[-_]?key|secret[-_]key',
].join('|');
const secretName = `(?:password|passphrase|(?<![a-z0-9])(?:${nameSuffixes}))`;
/** Values that are not secrets: booleans, and the `...` placeholder of a hint. */
const noSecret = String.raw`(?:true|false|\.\.\.)(?![^\s,])`;

/** A quotation mark that has been escaped by up to three levels of quoting. */
const escapedQuote = String.raw`\\{1,7}["']`;
const anyQuote = String.raw`(?:${escapedQuote}|["'])?`;
const secretValue = [
  String.raw`"(?:[^"\\\n]|\\.)+"|'[^'\n]+'`,
  // Up to the matching quote, which is at the latest that of the next such value. Of a truncated value, only the first word.
  String.raw`(?<mark>${escapedQuote})(?:[^\n]*?(?<!\\)\k<mark>|[^\s"']+)`,
  String.raw`[^\s"',;&{}[\]]+`,
].join('|');

/**
 * Patterns of secrets: the first group is kept and the second is redacted. They run in linear time and end where the secret ends, so a
 * host's output can neither slow redaction down nor hide other text.
 */
const shapes: readonly RegExp[] = [
  new RegExp(`()(-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----${keyBody})`, 'g'),
  // age private keys, which are easily passed by mistake instead of a file name.
  /()(AGE-SECRET-KEY-(?:PQ-)?1[A-Z0-9]{16,})/gi,
  // JSON Web Tokens: service accounts, OIDC.
  /()((?<![\w-])[\w-]+\.eyJ[\w-]{8,}\.[\w-]*)/g,
  // Bootstrap tokens (bootstrap.kubernetes.io: 6 characters, a dot, 16 characters).
  /()((?<![\w.-])[a-z0-9]{6}\.[a-z0-9]{16}(?![\w-]|\.\w))/g,
  /(\bbearer\s+)([\w.~+/=-]{8,})/gi,
  new RegExp(String.raw`(\bauthorization${anyQuote}\s*[:=]\s*(?:\[\s*)?${anyQuote}basic\s+)([\w+/=-]+)`, 'gi'),
  // Fields of kubeconfigs, encryption configurations and the like, as YAML, JSON, flags or environment.
  new RegExp(String.raw`(${secretName}${anyQuote}[ \t]*[:=][ \t]*)(?!${noSecret})(${secretValue})`, 'gi'),
  // Registry credentials in containerd and Docker configuration files.
  new RegExp(String.raw`((?<![\w.-])auth${anyQuote}[ \t]*[:=][ \t]*(?:${escapedQuote}|["']))([A-Za-z0-9+/]{8,}=*)`, 'g'),
  // Credentials in a URL.
  /(:\/\/[^\s:/?#@"<>]*:)([^\s/?#"<>]+)(?=@)/g,
  // A token used as the user name of a URL.
  /(\bhttps?:\/\/)([^\s:/?#@"<>]+)(?=@)/g,
];

/** Base64-encoded PEM, as in kubeconfigs and Secrets. Certificates are public, so it is decoded to check for a private key. */
const encodedPem = /LS0tLS1CRUdJTi[A-Za-z0-9+/]+=*/g;

export function createRedactor(): Redactor {
  const secrets = new Set<string>();
  /** Caches short strings, because events repeat the same names thousands of times. */
  const short = new Map<string, string>();
  const redact = (text: string): string => {
    if (text.length > LONGEST_KEPT) return without(text);
    const known = short.get(text);
    if (known !== undefined) return known;
    if (short.size >= MOST_KEPT) short.clear();
    const result = without(text);
    short.set(text, result);
    return result;
  };
  const without = (text: string): string => {
    let result = text;
    // A replacement can bring the parts of another secret together.
    for (let round = 0; round < 3; round++) {
      const ranges = secretRanges(result, secrets);
      if (ranges.length === 0) break;
      result = replaceRanges(result, ranges);
    }
    return result;
  };
  return {
    add(secret) {
      short.clear();
      for (const form of formsOf(secret)) if (form.length >= shortestSecret) secrets.add(form);
    },
    redact,
  };
}

function formsOf(secret: string): string[] {
  const trimmed = secret.trim();
  const lines = trimmed.includes('\n') ? trimmed.split('\n').map((line) => line.trim()) : [];
  // Short lines of a key file, such as "-----END" or "}", are not secrets on their own.
  const long = lines.filter((line) => line.length >= 16 && !line.startsWith('-----'));
  const base64 = [secret, trimmed].flatMap((text) => [
    Buffer.from(text).toString('base64'),
    Buffer.from(text).toString('base64url'),
    Buffer.from(`${text}\n`).toString('base64'),
  ]);
  const quoted = [
    JSON.stringify(trimmed).slice(1, -1),
    encodeURIComponent(Buffer.from(trimmed).toString()),
    trimmed.includes('\0') ? '' : quote(trimmed),
  ];
  return [trimmed, ...long, ...base64, ...quoted];
}

type Range = readonly [start: number, end: number];

/**
 * Window size in characters. A word of several megabytes can overflow the regular expression stack, so long text is searched in overlapping
 * windows. A secret up to this length always fits in one of them.
 */
const WINDOW = 1 << 18;

/** The ranges that match a secret pattern. */
function* shapedRanges(text: string): Generator<Range> {
  for (const shape of shapes) {
    for (const { index, 1: before = '', 2: secret = '' } of text.matchAll(shape)) {
      const start = index + before.length;
      if (secret !== redacted) yield [start, start + secret.length];
    }
  }
  for (const match of text.matchAll(encodedPem)) {
    if (Buffer.from(match[0].slice(0, 80), 'base64').includes('PRIVATE KEY')) yield [match.index, match.index + match[0].length];
  }
}

/** The ranges of all secrets, sorted, with overlapping ranges merged. */
function secretRanges(text: string, secrets: ReadonlySet<string>): Range[] {
  const found: Range[] = [];
  for (const secret of secrets) {
    for (let at = text.indexOf(secret); at !== -1; at = text.indexOf(secret, at + 1)) found.push([at, at + secret.length]);
  }
  for (let at = 0; at < text.length; at += WINDOW) {
    for (const [start, end] of shapedRanges(text.slice(at, at + 2 * WINDOW))) found.push([at + start, at + end]);
  }
  found.sort((a, b) => a[0] - b[0]);
  const joined: [number, number][] = [];
  for (const [start, end] of found) {
    const last = joined.at(-1);
    if (last !== undefined && start < last[1]) last[1] = Math.max(last[1], end);
    else joined.push([start, end]);
  }
  return joined;
}

function replaceRanges(text: string, ranges: readonly Range[]): string {
  let result = '';
  let at = 0;
  for (const [start, end] of ranges) {
    result += text.slice(at, start) + redacted;
    at = end;
  }
  return result + text.slice(at);
}

/**
 * Maps every string in a value. Use it before serializing, so that the output is still valid JSON. `field` is the key of the string or of
 * its array.
 */
export function mapTexts(value: unknown, change: (text: string, field: string) => string, field = ''): unknown {
  if (typeof value === 'string') return change(value, field);
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, change, field));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapTexts(item, change, key)]));
}
