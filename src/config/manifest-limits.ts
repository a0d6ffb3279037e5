import { Composer, CST, Lexer, Parser, type Document, type LineCounter } from 'yaml';
import { SlipwayError, type Where } from '../base/errors.ts';
import { size } from '../base/words.ts';
import { formatLimit } from './input-limits.ts';

/**
 * Limits of spec.addons.manifests. The YAML parser needs about 50 times the size of a document while it reads it, so documents have limits
 * of their own. The API server accepts no object above 3 MiB: only a List gets near them.
 */
export const MANIFEST_LIMITS = {
  bytes: 100 * 2 ** 20,
  files: 10_000,
  objects: 100_000,
  documentBytes: 8 * 2 ** 20,
  documentTokens: 1_500_000,
  /** The parser resolves each alias by a search through all of them. */
  documentAliases: 10_000,
  depth: 200,
} as const;

const SPLIT = 'Split it into several documents, with a line of --- between them.';
const REDUCE = 'Check that spec.addons.manifests names only manifests; deploy the rest with kubectl or a GitOps tool.';

const EXCEEDED: Readonly<Record<keyof typeof MANIFEST_LIMITS, (limit: number) => [message: string, hint: string]>> = {
  bytes: (limit) => [`the manifests exceed the total size limit of ${size(limit)}`, REDUCE],
  files: (limit) => [`the manifests exceed the limit of ${formatLimit(limit)} files`, REDUCE],
  objects: (limit) => [`the manifests exceed the limit of ${formatLimit(limit)} documents or objects`, REDUCE],
  documentBytes: (limit) => [`the document exceeds the size limit of ${size(limit)}`, SPLIT],
  documentTokens: (limit) => [`the document exceeds the limit of ${formatLimit(limit)} YAML tokens`, SPLIT],
  documentAliases: (limit) => [`the document exceeds the limit of ${formatLimit(limit)} anchors and aliases`, SPLIT],
  depth: (limit) => [
    `the document exceeds the nesting limit of ${limit} levels`,
    'Check it for unclosed brackets, and for an alias inside its own anchor.',
  ],
};

/** Throws MANIFEST_TOO_LARGE (usage) when `amount` is above the limit. */
export function enforceLimit(name: keyof typeof MANIFEST_LIMITS, amount: number, where: () => Where): void {
  if (amount <= MANIFEST_LIMITS[name]) return;
  const [message, hint] = EXCEEDED[name](MANIFEST_LIMITS[name]);
  throw new SlipwayError(message, { code: 'MANIFEST_TOO_LARGE', category: 'usage', where: where(), hint });
}

/** Checks the number and size of documents without parsing them, so that oversized input is refused at once. */
export function enforceDocumentLimits(files: readonly { path: string; text: string }[]): void {
  let documents = 0;
  for (const { path, text } of files) {
    let start = 0;
    const endAt = (end: number): void => {
      const where = (): Where => ({ file: path, line: lineAt(text, start), column: 1 });
      if (end > start) enforceLimit('objects', ++documents, where);
      enforceLimit('documentBytes', end - start, where);
      start = end;
    };
    for (const { index } of text.matchAll(/\n---\s/g)) endAt(index + 1);
    endAt(text.length);
  }
}

function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at !== -1 && at < offset; at = text.indexOf('\n', at + 1)) line++;
  return line;
}

interface Reading {
  options: ConstructorParameters<typeof Composer>[0];
  lineCounter: LineCounter;
  at(offset: number): Where;
}

/**
 * Yields one document at a time, so that only its syntax tree is in memory. Limits are checked before the recursive part of the parser
 * runs.
 */
export function* boundedDocuments(text: string, { options, lineCounter, at }: Reading): Generator<Document.Parsed> {
  const parser = new Parser(lineCounter.addNewLine);
  const composer = new Composer(options);
  const here = (): Where => at(parser.offset);
  let [tokens, aliases] = [0, 0];
  lineCounter.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      // Stop here: everything after a stray token would be another error.
      if (token.type === 'error') return yield* composer.compose([token], true, parser.offset);
      if (token.type === 'document') [tokens, aliases] = [0, 0];
      yield* composer.next(token);
    }
    if (lexeme !== CST.SCALAR) enforceLimit('documentTokens', ++tokens, here);
    if (lexeme.startsWith('&') || lexeme.startsWith('*')) enforceLimit('documentAliases', ++aliases, here);
    // The stack also holds the document itself and the current scalar.
    enforceLimit('depth', parser.stack.length - 2, here);
  }
  yield* composer.compose(parser.end());
}

/** The size of a document with its aliases expanded, which can make it far larger or deeper than its text. */
export function expandedSize(document: unknown, where: () => Where): number {
  let total = 0;
  const add = (value: unknown, depth: number): void => {
    total += typeof value === 'string' || value instanceof Uint8Array ? value.length : 1;
    enforceLimit('documentBytes', total, where);
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return;
    enforceLimit('depth', depth, where);
    if (!Array.isArray(value)) for (const key of Object.keys(value)) total += key.length;
    for (const inner of Object.values(value)) add(inner, depth + 1);
  };
  add(document, 1);
  return total;
}
