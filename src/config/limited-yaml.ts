import {
  Composer,
  type CST,
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  type LineCounter,
  type Node,
  Parser,
  YAMLParseError,
} from 'yaml';
import { size } from '../base/words.ts';
import { MAX_DEPTH, MAX_EXPANDED_BYTES } from './input-limits.ts';
import { checkLimits, limitError, TOO_DEEP } from './yaml-limits.ts';

/**
 * Parses one YAML 1.2 document in linear time. Syntax errors are in the `errors` of the result, as with `parseDocument`.
 * Throws a YAMLParseError (RESOURCE_EXHAUSTION) at the first place where the text exceeds a limit, without reading the rest.
 */
export function parseYaml(text: string, lineCounter?: LineCounter): Document.Parsed {
  checkLimits(text, lineCounter);
  // The library's check for duplicate keys is quadratic; expandAliases does it instead.
  const composer = new Composer({ uniqueKeys: false, merge: true, version: '1.2', logLevel: 'error' });
  const [document, second] = composer.compose(limitedTokens(text, lineCounter), true, text.length);
  if (second !== undefined) document!.errors.push(errorAt(second.range[0], 'MULTIPLE_DOCS', 'the file has more than one document'));
  return document!;
}

function* limitedTokens(text: string, lineCounter: LineCounter | undefined): Generator<CST.Token> {
  const parser = new Parser(lineCounter?.addNewLine);
  lineCounter?.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    const offset = parser.offset;
    yield* parser.next(lexeme);
    // Explicit keys and syntax errors nest in ways that checkLimits does not follow. The stack also holds the document and a scalar.
    if (parser.stack.length > MAX_DEPTH + 2) throw limitError(offset, TOO_DEEP);
  }
  yield* parser.end();
}

/** A node without aliases, with the size and depth that it would have if it were written out. */
interface Expanded {
  node: unknown;
  bytes: number;
  depth: number;
}

/**
 * Replaces each alias by the node that it refers to, so that `toJS` runs in linear time: the library searches the document again for every
 * alias. Adds duplicate keys and unknown aliases to the `errors` of the document. Throws like parseYaml.
 */
export function expandAliases(document: Document.Parsed): void {
  // An anchor maps to undefined while its own node is being read.
  const anchors = new Map<string, Expanded | undefined>();

  function expand(node: unknown): Expanded {
    if (!isNode(node)) return { node, bytes: 1, depth: 0 };
    if (isAlias(node)) {
      const target = anchors.get(node.source);
      if (target !== undefined) return { ...target, node: copyAt(target.node as Node, node) };
      const why = anchors.has(node.source) ? 'is inside the value that it refers to' : `has no anchor &${node.source} before it`;
      document.errors.push(errorAt(offsetOf(node), 'BAD_ALIAS', `the alias *${node.source} ${why}`));
      return { node, bytes: 1, depth: 0 };
    }
    if (node.anchor) anchors.set(node.anchor, undefined);
    const expanded = isScalar(node) ? { node, bytes: (node.source?.length ?? 0) + 1, depth: 0 } : expandCollection(node);
    if (node.anchor && anchors.get(node.anchor) === undefined) anchors.set(node.anchor, expanded);
    return expanded;
  }

  function expandCollection(node: Node): Expanded {
    const whole = { node, bytes: 1, depth: 1 };
    const add = (child: unknown): unknown => {
      const part = expand(child);
      whole.bytes += part.bytes;
      whole.depth = Math.max(whole.depth, part.depth + 1);
      if (whole.depth > MAX_DEPTH) throw limitError(offsetOf(child), TOO_DEEP);
      if (whole.bytes > MAX_EXPANDED_BYTES)
        throw limitError(offsetOf(child), `aliases expand the file to more than ${size(MAX_EXPANDED_BYTES)}, which is the limit`);
      return part.node;
    };
    if (isSeq(node)) node.items = node.items.map(add);
    if (isMap(node)) {
      const keys = new Set<unknown>();
      for (const pair of node.items) {
        pair.key = add(pair.key);
        pair.value = add(pair.value);
        const key = isScalar(pair.key) ? pair.key.value : pair.key;
        if (keys.has(key)) document.errors.push(errorAt(offsetOf(pair.key), 'DUPLICATE_KEY', 'a key appears twice in the same mapping'));
        keys.add(key);
      }
    }
    return whole;
  }

  expand(document.contents);
}

/** A shallow copy of the target at the position of the alias, which is where errors should point. */
const copyAt = (target: Node, { range }: Node): Node =>
  Object.assign(Object.create(Object.getPrototypeOf(target) as object, Object.getOwnPropertyDescriptors(target)) as Node, { range });

const offsetOf = (node: unknown): number => (isNode(node) ? (node.range?.[0] ?? 0) : 0);

const errorAt = (offset: number, code: YAMLParseError['code'], message: string): YAMLParseError =>
  new YAMLParseError([offset, offset + 1], code, message);

/** The plain value of a YAML text. Throws a YAMLParseError for the first syntax error or exceeded limit. */
export function yamlValue(text: string, lineCounter?: LineCounter): unknown {
  const document = parseYaml(text, lineCounter);
  expandAliases(document);
  if (document.errors.length > 0) throw document.errors[0]!;
  return document.toJS();
}
