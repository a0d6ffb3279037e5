import { randomInt } from 'node:crypto';
import { Writable } from 'node:stream';
import { redact } from '../base/secrets.ts';

/**
 * All output passes through this module. Any text may contain data from hosts, servers or files, so control characters are escaped (\u001b)
 * and secrets are replaced with ***. Slipway's own color and cursor sequences are allowed because they carry this random, unguessable
 * marker.
 */
const mark = Array.from({ length: 8 }, () => String.fromCharCode(0xe100 + randomInt(0x1700))).join('');
const sequences: string[] = [];
const marked = new RegExp(`${mark}([\ue000-\ue0ff])|[\ue000-\ue0ff]`, 'g');

/** Terminal control characters and bidirectional text controls. Newlines and tabs are allowed. */
const unprintable = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** Marks a control sequence as intentional, so that it is not escaped. */
export function own(sequence: string): string {
  if (!sequences.includes(sequence)) sequences.push(sequence);
  return `${mark}${String.fromCharCode(0xe000 + sequences.indexOf(sequence))}`;
}

/** Clears the current line. */
export const emptyLine = own('\r\u001b[2K');

/** For an immediate exit, when the code that hid the cursor may have no time to restore it. */
export const showCursor = own('\u001b[?25h');

const whole = own('');

/** Marks text as a machine-readable document, which is not redacted or wrapped. This is the only way to print a secret. */
export function document(text: string): string {
  return `${whole}${text}`;
}

/** Makes text safe to display by redacting and escaping it, and word-wraps lines that are longer than `columns`. */
export function shown(text: string, columns = Infinity): string {
  if (text.startsWith(whole)) return escaped(text.slice(whole.length));
  // Replace each marked sequence with one character that is reserved for it, so that redaction sees words and not color codes.
  const plain = text.replaceAll(marked, (_, sequence: string | undefined) => sequence ?? '\ufffd');
  return fitted(escaped(redact(plain)), columns).replaceAll(
    /[\ue000-\ue0ff]/g,
    (character) => sequences[character.charCodeAt(0) - 0xe000] ?? '',
  );
}

/** Escapes control characters as \uXXXX. This is also valid inside JSON strings, where it denotes the same character. */
export function escaped(text: string): string {
  return text.replaceAll(unprintable, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** The length of the text without its control sequences. */
export function widthOf(text: string): number {
  return text.replaceAll(marked, '').length;
}

/**
 * Word-wraps lines that are longer than `columns`. Continuation lines are indented past the line's own indentation and its first column,
 * quotation bar, or `+`, `~` or `-` sign (whose color codes are private-use characters here).
 */
export function fitted(text: string, columns: number): string {
  return text
    .split('\n')
    .map((line) => (widthOf(line) <= columns ? line : brokenLine(line, columns)))
    .join('\n');
}

function brokenLine(line: string, columns: number): string {
  const [start] = /^ *(?:\| |\S+ {2,}|\p{Co}*[+~-]\p{Co}* )?/u.exec(line)!;
  const room = columns - widthOf(start);
  // Too narrow for columns: then only the indentation stays.
  const first = room < columns / 2 ? /^ */.exec(line)![0] : start;
  const next = first.endsWith('| ') ? first : ' '.repeat(widthOf(first));
  const lines = [''];
  for (const word of line.slice(first.length).split(/(?<= )/)) {
    const last = lines.at(-1)!;
    const fits = (text: string): boolean => widthOf(next) + widthOf(text.trimEnd()) <= columns;
    // A word that is longer than a line is not split: the terminal wraps it, and it can be copied in one piece.
    if (last !== '' && !fits(last + word) && fits(word)) lines.push(word);
    else lines[lines.length - 1] = last + word;
  }
  return lines.map((one, i) => `${i === 0 ? first : next}${one}`.trimEnd()).join('\n');
}

/** The width of the terminal, or Infinity if the stream is not a terminal. */
export function columnsOf(out: Writable): number {
  const { isTTY, columns } = screen(out);
  return (isTTY && columns) || Infinity;
}

/** Prefixes continuation lines with a bar, so that external output cannot be mistaken for Slipway's own lines. */
export function continued(text: string): string {
  return text.replaceAll('\n', '\n    | ');
}

const behind = new WeakMap<Writable, Writable>();

/** Wraps a stream so that all text passes through `shown`. */
export function guarded(out: Writable): Writable {
  if (behind.has(out)) return out;
  const guard = new Writable({
    decodeStrings: false,
    write(chunk: string | Buffer, _encoding, done) {
      out.write(shown(chunk.toString(), columnsOf(out)));
      // Do not wait for the write to finish: text that is buffered here would be lost on an immediate exit.
      done();
    },
  });
  behind.set(guard, out);
  return guard;
}

/** The underlying stream, for code that draws on the terminal. Text written to it must already have passed through `shown`. */
export function screen(out: Writable): NodeJS.WriteStream {
  return (behind.get(out) ?? out) as NodeJS.WriteStream;
}
