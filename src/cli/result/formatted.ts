import type { Writable } from 'node:stream';
import { Document, Scalar, visit } from 'yaml';
import { mapTexts } from '../../base/redact.ts';
import { redact } from '../../base/secrets.ts';
import { document, escaped } from '../writer.ts';
import type { Document as ResultDocument } from './documents.ts';

type Form = 'json' | 'yaml';

export interface Result {
  text: () => string;
  data: ResultDocument;
}

/** The result of a read-only command, in the requested output format. */
export function formatted(output: 'text' | Form, result: Result): string {
  return output === 'text' ? `${result.text()}\n` : asDocument(output, result.data);
}

/** Serializes any data as JSON or YAML, with secrets redacted. */
export const asDocument = (form: Form, data: unknown): string => document(forms[form].whole(redactedData(data)));

/** A document whose last field is a list that grows with the hosts. */
export interface LongDocument {
  /** The other fields. */
  head: object;
  field: string;
  items: Iterable<unknown> | AsyncIterable<unknown>;
  /** Disables redaction, because the data has a digest and must not change. */
  exact?: boolean;
}

/** The size of a part in characters. A part runs over to the end of its last item. */
const PART = 64 * 1024;

/** Streams the text of a LongDocument, which is never held in memory as a whole. The text has not passed through `shown` yet. */
export async function* partsOf(form: Form, { head, field, items, exact = false }: LongDocument): AsyncGenerator<string> {
  const prepare = exact ? plain : redactedData;
  const { whole, item, none, first, between, last } = forms[form];
  let text = whole(prepare({ ...head, [field]: [] })).slice(0, -none.length);
  let count = 0;
  for await (const one of items) {
    text += (count++ === 0 ? first : between) + item(prepare(one));
    if (text.length < PART) continue;
    yield text;
    text = '';
  }
  yield text + (count === 0 ? none : last);
}

/** Prints a LongDocument as JSON or YAML. */
export async function printLong(out: Writable, form: Form, data: LongDocument): Promise<void> {
  for await (const part of partsOf(form, data)) out.write(document(part));
}

/**
 * `none` ends a document whose last field is an empty list. `first`, `between` and `last` go before, between and after the list's items.
 */
const forms = {
  json: {
    whole: (data: unknown) => `${JSON.stringify(data, null, 2)}\n`,
    item: (data: unknown) => JSON.stringify(data, null, 2).replaceAll('\n', '\n    '),
    ...{ none: ' []\n}\n', first: ' [\n    ', between: ',\n    ', last: '\n  ]\n}\n' },
  },
  yaml: {
    whole: yaml,
    item: (data: unknown) => yaml({ list: [data] }).slice('list:\n'.length),
    ...{ none: ' []\n', first: '\n', between: '', last: '' },
  },
};

/** A JSON round trip, so that YAML also omits undefined values and uses no aliases for repeated ones. */
const plain = (data: unknown): unknown => JSON.parse(JSON.stringify(data));

const redactedData = (data: unknown): unknown => mapTexts(plain(data), inDocument);

/**
 * Redacts free text, since host output can contain a secret. Names and versions are kept, even if a password happens to be the same word.
 */
const inDocument = (text: string, field: string): string => (/\s/.test(text) || FREE_TEXTS.has(field) ? redact(text) : text);

/** Fields that hold free text, even if it is a single word. */
const FREE_TEXTS = new Set(['message', 'hint', 'evidence']);

/** Fields that programs rely on: Slipway's keywords, and names. */
const NAMES = new Set([
  ...['apiVersion', 'kind', 'code', 'error', 'verb', 'stage', 'ok', 'result', 'time', 'run', 'digest', 'kubernetes'],
  ...['cluster', 'file', 'host', 'hosts', 'unseen', 'name', 'address', 'roles', 'id', 'phase', 'needs', 'after'],
]);

/** Redacts data that is stored or shared. Stricter than for documents: only a plain name in one of the NAMES fields is exempt. */
export const withoutSecrets = <T>(data: T): T =>
  mapTexts(data, (text, field) => (NAMES.has(field) && /^[\w./:-]+$/.test(text) ? text : redact(text))) as T;

/**
 * Redacts text or data for a file that is shared. Data is redacted before it is serialized, because redacting JSON could remove a quote.
 */
export const redactedFile = (content: string | object): string =>
  escaped(typeof content === 'string' ? redact(content) : `${JSON.stringify(withoutSecrets(content), null, 2)}\n`);

/** One line of a log or of the event stream. */
export function jsonLine(entry: object): string {
  return escaped(`${JSON.stringify({ time: new Date().toISOString(), ...withoutSecrets(entry) })}\n`);
}

/** Double-quotes strings with control characters. They are escaped on output, and YAML interprets escapes only in double quotes. */
function yaml(data: unknown): string {
  const result = new Document(data);
  visit(result, {
    Scalar(_, node) {
      if (typeof node.value === 'string' && escaped(node.value) !== node.value) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return result.toString();
}
