import { quote } from './quote.ts';

/** What stands in place of a secret. */
export const redacted = '***';

/** A shorter text is not searched for: it would blot out ordinary words, and by that be easy to guess. */
const shortestSecret = 4;

/** Characters of a text that is remembered with what became of it, and how many of those there are. */
const LONGEST_KEPT = 200;
const MOST_KEPT = 10_000;

export interface Redactor {
  /** From now on this text is removed, also as it looks in base64, JSON, a URL or a shell word; of several lines each long one too. */
  add(secret: string): void;
  /** The text without the secrets that were added, without private keys, and without what looks like a token or password. */
  redact(text: string): string;
}

/** Between two lines of a key: line ends, also as JSON writes them, and what a log or a diff puts before a line. */
const gap = String.raw`(?:\\+[nr]|[^\w+/=\\-]){1,40}`;
const keyBody = [
  String.raw`(?:${gap}(?:Proc-Type|DEK-Info): [\w,-]{1,80})*`,
  String.raw`(?:${gap}[A-Za-z0-9+/=]{16,})*`,
  // Its last line; or, cut off anywhere, what is there of it.
  String.raw`(?:${gap}[A-Za-z0-9+/=]{1,15}(?=$|${gap}-))?`,
  String.raw`(?:${gap}-----END [A-Z0-9 ]*PRIVATE KEY-----)?`,
].join('');

/** Last words of a name, as in DB_TOKEN. Of names in one word only known ones: imagePullSecret names a thing, InvalidToken an error, NOPASSWD a rule. */
const lastWords = [
  'client-key-data|clientKeyData|passwd|secretbox|aescbc',
  '(?:client)?secret|(?:access|refresh|auth|api|identity)?token',
  '(?:private|api|access|secretAccess)[-_]?key|secret[-_]key',
].join('|');
const secretName = `(?:password|passphrase|(?<![a-z0-9])(?:${lastWords}))`;
/** A switch, and what a hint has in the place of a value. */
const noSecret = String.raw`(?:true|false|\.\.\.)(?![^\s,])`;

/** A quotation mark in a text that was itself put between quotes, up to three times. */
const escapedQuote = String.raw`\\{1,7}["']`;
const anyQuote = String.raw`(?:${escapedQuote}|["'])?`;
const secretValue = [
  String.raw`"(?:[^"\\\n]|\\.)+"|'[^'\n]+'`,
  // Up to the same mark, which the next such value has at the latest; or, cut off, its first word.
  String.raw`(?<mark>${escapedQuote})(?:[^\n]*?(?<!\\)\k<mark>|[^\s"']+)`,
  String.raw`[^\s"',;&{}[\]]+`,
].join('|');

/**
 * Shapes that are secret whatever their value: the first group stays, the second goes. No host can take long with them, nor hide with them
 * more than its own words: they are linear, and end where the secret does.
 */
const shapes: readonly RegExp[] = [
  new RegExp(`()(-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----${keyBody})`, 'g'),
  // Private keys of age, which are easily given where the name of their file belongs.
  /()(AGE-SECRET-KEY-(?:PQ-)?1[A-Z0-9]{16,})/gi,
  // JSON Web Tokens: service accounts, OIDC.
  /()((?<![\w-])[\w-]+\.eyJ[\w-]{8,}\.[\w-]*)/g,
  // Bootstrap tokens (bootstrap.kubernetes.io: 6 characters, a dot, 16 characters).
  /()((?<![\w.-])[a-z0-9]{6}\.[a-z0-9]{16}(?![\w-]|\.\w))/g,
  /(\bbearer\s+)([\w.~+/=-]{8,})/gi,
  new RegExp(String.raw`(\bauthorization${anyQuote}\s*[:=]\s*(?:\[\s*)?${anyQuote}basic\s+)([\w+/=-]+)`, 'gi'),
  // Fields of kubeconfigs, encryption configurations and the like, as YAML, JSON, flags or environment.
  new RegExp(String.raw`(${secretName}${anyQuote}[ \t]*[:=][ \t]*)(?!${noSecret})(${secretValue})`, 'gi'),
  // A login at a registry, in the files of containerd and docker.
  new RegExp(String.raw`((?<![\w.-])auth${anyQuote}[ \t]*[:=][ \t]*(?:${escapedQuote}|["']))([A-Za-z0-9+/]{8,}=*)`, 'g'),
  // Credentials in a URL.
  /(:\/\/[^\s:/?#@"<>]*:)([^\s/?#"<>]+)(?=@)/g,
  // A token in the place of the user.
  /(\bhttps?:\/\/)([^\s:/?#@"<>]+)(?=@)/g,
];

/** Base64 of PEM, as kubeconfigs and Secrets hold it; certificates are public, so the text inside decides. */
const encodedPem = /LS0tLS1CRUdJTi[A-Za-z0-9+/]+=*/g;

export function createRedactor(): Redactor {
  const secrets = new Set<string>();
  /** Events repeat names and words by the thousand. */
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
  // Short lines of a key file are no secrets of their own: "-----END", "}".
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
 * Characters. A word of megabytes may exhaust the stack of a regular expression, so a long text is searched in pieces that overlap: a secret of this length lies
 * wholly in one of them.
 */
const WINDOW = 1 << 18;

/** Where something stands that is secret by its shape. */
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

/** Where secrets stand, in order, overlapping ones joined. */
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

/** The value with every text in it changed: before it is encoded, so that what comes out is still JSON. `field`: where the text, or its list, stands. */
export function mapTexts(value: unknown, change: (text: string, field: string) => string, field = ''): unknown {
  if (typeof value === 'string') return change(value, field);
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, change, field));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapTexts(item, change, key)]));
}
