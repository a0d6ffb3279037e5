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

/** The result of a reading command, in the form that was asked for. */
export function formatted(output: 'text' | Form, result: Result): string {
  return output === 'text' ? `${result.text()}\n` : asDocument(output, result.data);
}

/** Any data, for programs. */
export const asDocument = (form: Form, data: unknown): string => document(forms[form].whole(told(data)));

/** A document whose last field is a list that grows with the hosts. */
export interface LongDocument {
  /** The other fields. */
  head: object;
  field: string;
  items: Iterable<unknown> | AsyncIterable<unknown>;
  /** The data has a digest: not a character of it may change. */
  exact?: boolean;
}

/** Characters: a part has so many, and the rest of its last item. */
const PART = 64 * 1024;

/** The text of such a document, which is never whole in memory. It is not `shown` yet. */
export async function* partsOf(form: Form, { head, field, items, exact = false }: LongDocument): AsyncGenerator<string> {
  const tell = exact ? plain : told;
  const { whole, item, none, first, between, last } = forms[form];
  let text = whole(tell({ ...head, [field]: [] })).slice(0, -none.length);
  let count = 0;
  for await (const one of items) {
    text += (count++ === 0 ? first : between) + item(tell(one));
    if (text.length < PART) continue;
    yield text;
    text = '';
  }
  yield text + (count === 0 ? none : last);
}

/** Writes such a document for programs. */
export async function printLong(out: Writable, form: Form, data: LongDocument): Promise<void> {
  for await (const part of partsOf(form, data)) out.write(document(part));
}

/** `none` ends a document whose last field is an empty list; the others stand before, between and behind the items of that list. */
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

/** Also for YAML, what is undefined is missing, and what is there twice is no alias. */
const plain = (data: unknown): unknown => JSON.parse(JSON.stringify(data));

const told = (data: unknown): unknown => mapTexts(plain(data), inDocument);

/** A secret can stand in what a host said. A name or a version is no such text, though somebody's password may be the same word. */
const inDocument = (text: string, field: string): string => (/\s/.test(text) || FREE_TEXTS.has(field) ? redact(text) : text);

/** Fields for what anybody said, be it one word. */
const FREE_TEXTS = new Set(['message', 'hint', 'evidence']);

/** Fields that programs go by: words of ours, and names. */
const NAMES = new Set([
  ...['apiVersion', 'kind', 'code', 'error', 'verb', 'stage', 'ok', 'result', 'time', 'run', 'digest', 'kubernetes'],
  ...['cluster', 'file', 'host', 'hosts', 'unseen', 'name', 'address', 'roles', 'id', 'phase', 'needs', 'after'],
]);

/** For what is kept and handed on, which is stricter than a document: only a name in a field for names is spared. */
export const withoutSecrets = <T>(data: T): T =>
  mapTexts(data, (text, field) => (NAMES.has(field) && /^[\w./:-]+$/.test(text) ? text : redact(text))) as T;

/** A text or data as a file for somebody else. Secrets are looked for in the texts of data: in their JSON, a quote could be taken out with one. */
export const handedOn = (content: string | object): string =>
  escaped(typeof content === 'string' ? redact(content) : `${JSON.stringify(withoutSecrets(content), null, 2)}\n`);

/** What happened, as a line of a log or of the events. */
export function jsonLine(entry: object): string {
  return escaped(`${JSON.stringify({ time: new Date().toISOString(), ...withoutSecrets(entry) })}\n`);
}

/** Control characters are escaped when the document is written, which means the same only between double quotes. */
function yaml(data: unknown): string {
  const result = new Document(data);
  visit(result, {
    Scalar(_, node) {
      if (typeof node.value === 'string' && escaped(node.value) !== node.value) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return result.toString();
}
