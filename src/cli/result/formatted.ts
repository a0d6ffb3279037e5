import { Document, Scalar, visit } from 'yaml';
import { mapTexts } from '../../base/redact.ts';
import { redact } from '../../base/secrets.ts';
import { document, escaped } from '../writer.ts';
import type { Document as ResultDocument } from './documents.ts';

interface Exactness {
  /** The data has a digest: not a character of it may change. */
  exact?: boolean;
}

export interface Result extends Exactness {
  text: () => string;
  data: ResultDocument;
}

/** The result of a reading command, in the form that was asked for. */
export function formatted(output: 'text' | 'json' | 'yaml', result: Result): string {
  return output === 'text' ? `${result.text()}\n` : asDocument(output, result.data, result);
}

/** Any data, for programs. */
export function asDocument(form: 'json' | 'yaml', data: unknown, { exact = false }: Exactness = {}): string {
  const told = exact ? data : mapTexts(JSON.parse(JSON.stringify(data)), inDocument);
  return document(form === 'json' ? `${JSON.stringify(told, null, 2)}\n` : yaml(told));
}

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
