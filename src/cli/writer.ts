import { randomInt } from 'node:crypto';
import { Writable } from 'node:stream';
import { redact } from '../base/secrets.ts';

/**
 * The way out for all text. What hosts, servers and files say may stand anywhere in it, so control characters are written as \u001b and secrets
 * as ***. Our own colours and movements of the cursor go through because they are announced by a mark that nobody else can know.
 */
const mark = Array.from({ length: 8 }, () => String.fromCharCode(0xe100 + randomInt(0x1700))).join('');
const sequences: string[] = [];
const marked = new RegExp(`${mark}([\ue000-\ue0ff])|[\ue000-\ue0ff]`, 'g');

/** All that a terminal obeys or that changes the order of what it shows; line ends and tabs stay. */
const unprintable = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** A control sequence that is meant. */
export function own(sequence: string): string {
  if (!sequences.includes(sequence)) sequences.push(sequence);
  return `${mark}${String.fromCharCode(0xe000 + sequences.indexOf(sequence))}`;
}

/** Empties the line that the cursor is in. */
export const emptyLine = own('\r\u001b[2K');

/** What hid it may have no time to show it again. */
export const showCursor = own('\u001b[?25h');

const whole = own('');

/** A document for programs: its data is as it was, secrets included; for it alone they may be asked for. */
export function document(text: string): string {
  return `${whole}${text}`;
}

/** Text as it may be seen; lines that are longer than `columns` are broken between words. */
export function shown(text: string, columns = Infinity): string {
  if (text.startsWith(whole)) return escaped(text.slice(whole.length));
  // One character for each sequence of ours, which no other text has then, so that redaction sees words and not colours.
  const plain = text.replaceAll(marked, (_, sequence: string | undefined) => sequence ?? '\ufffd');
  return fitted(escaped(redact(plain)), columns).replaceAll(
    /[\ue000-\ue0ff]/g,
    (character) => sequences[character.charCodeAt(0) - 0xe000] ?? '',
  );
}

/** Also right inside the strings of a JSON document, where it is the same character. */
export function escaped(text: string): string {
  return text.replaceAll(unprintable, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** The text without what is no character at a terminal. */
export function widthOf(text: string): number {
  return text.replaceAll(marked, '').length;
}

/**
 * Lines that are longer than so many columns, broken between words. Continuation lines are indented past the line's own indentation and its first column,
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
    // What is longer than a line stays where it is: the terminal breaks it, and who copies it gets it whole.
    if (last !== '' && !fits(last + word) && fits(word)) lines.push(word);
    else lines[lines.length - 1] = last + word;
  }
  return lines.map((one, i) => `${i === 0 ? first : next}${one}`.trimEnd()).join('\n');
}

/** How wide text may be: as the terminal is; where there is none, as wide as it likes. */
export function columnsOf(out: Writable): number {
  const { isTTY, columns } = screen(out);
  return (isTTY && columns) || Infinity;
}

/** Lines that go on with what somebody else said cannot be taken for lines of ours. */
export function continued(text: string): string {
  return text.replaceAll('\n', '\n    | ');
}

const behind = new WeakMap<Writable, Writable>();

/** A stream whose text is `shown`. */
export function guarded(out: Writable): Writable {
  if (behind.has(out)) return out;
  const guard = new Writable({
    decodeStrings: false,
    write(chunk: string | Buffer, _encoding, done) {
      out.write(shown(chunk.toString(), columnsOf(out)));
      // Not when it is written: a program that ends at once must not leave the rest here.
      done();
    },
  });
  behind.set(guard, out);
  return guard;
}

/** The terminal itself, for what draws on it; texts that it is given must be `shown`. */
export function screen(out: Writable): NodeJS.WriteStream {
  return (behind.get(out) ?? out) as NodeJS.WriteStream;
}
