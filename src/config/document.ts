import { type Document, LineCounter, isMap, isNode, isScalar, isSeq, type Node, type Pair, YAMLParseError, type YAMLMap } from 'yaml';
import { messageOf, type Where } from '../base/errors.ts';
import { once } from '../base/once.ts';
import { valueAt } from './issues.ts';
import { expandAliases, parseYaml } from './limited-yaml.ts';
import { type Locate, type Path, type Problem, problemsError } from './problem.ts';

export interface ClusterDocument {
  /** The document as plain values. */
  value: unknown;
  /** Like `value`, but with every number as the text that is written in the file. */
  written: unknown;
  /** The position of a path, or of its nearest existing ancestor. */
  locate: Locate;
}

/** Parses YAML 1.2 and keeps positions. Throws SlipwayErrors (CLUSTER_FILE_INVALID) with all YAML errors. */
export function readDocument(text: string, file: string): ClusterDocument {
  const lineCounter = new LineCounter();
  const at = (offset: number): Where => {
    const { line, col } = lineCounter.linePos(offset);
    return { file, line: Math.max(1, line), column: Math.max(1, col) };
  };
  let document: Document.Parsed;
  try {
    document = parseYaml(text, lineCounter);
    expandAliases(document);
  } catch (error) {
    if (!(error instanceof YAMLParseError)) throw error;
    const hint = 'Check that this is the right file, and that no script wrote more into it than intended.';
    throw problemsError([{ path: [], message: error.message, hint }], file, () => at(error.pos[0]));
  }
  const syntaxProblems: (Problem & { offset: number })[] = document.errors.map((error) => ({
    path: [],
    offset: error.pos[0],
    ...explainYaml(error.code, error.message),
  }));
  if (document.directives.yaml.explicit === true && document.directives.yaml.version === '1.1') {
    syntaxProblems.push({
      path: [],
      offset: 0,
      message: 'YAML 1.1 reads yes, no, on and off as booleans; Slipway reads YAML 1.2',
      hint: 'Remove the %YAML line.',
    });
  }
  const seen = new Set<string>();
  const distinct = syntaxProblems.filter(({ offset, message }) => !seen.has(`${offset} ${message}`) && seen.add(`${offset} ${message}`));
  if (distinct.length > 0) {
    const offsets = new Map<Path, number>(distinct.map((problem) => [problem.path, problem.offset]));
    throw problemsError(distinct, file, (path) => at(offsets.get(path) ?? 0));
  }
  const locate: Locate = (path, atKey) => at(offsetOf(document, path, atKey));
  try {
    return { ...valuesOf(document), locate };
  } catch (error) {
    throw problemsError([{ path: [], message: `cannot be read as YAML: ${messageOf(error)}` }], file, () => at(0));
  }
}

/** Keys and flag values are kept as text: 1.10 must not become 1.1, and 0644 or 1e3 must not be rewritten. */
function valuesOf(document: Document.Parsed): Pick<ClusterDocument, 'value' | 'written'> {
  keepNumbersAsText(document.contents, 'keys');
  const value: unknown = document.toJS();
  keepNumbersAsText(document.contents, 'all');
  const written: unknown = document.toJS();
  const components = valueAt(written, ['spec', 'components']);
  if (components !== undefined) Object.assign(valueAt(value, ['spec']) as object, { components });
  return { value, written };
}

function keepNumbersAsText(node: unknown, which: 'keys' | 'all'): void {
  if (isSeq(node)) for (const item of node.items) keepNumbersAsText(item, which);
  else if (isMap(node))
    for (const { key, value } of node.items) {
      keepNumbersAsText(key, 'all');
      keepNumbersAsText(value, which);
    }
  else if (which === 'all' && isScalar(node) && typeof node.value === 'number') node.value = node.source ?? node.value;
}

function explainYaml(code: string, message: string): { message: string; hint?: string } {
  switch (code) {
    case 'MULTIPLE_DOCS':
      return {
        message: 'there is a second document in this file; a cluster file is a single one',
        hint: 'Remove the line --- and what follows, or put it in a file of its own.',
      };
    case 'DUPLICATE_KEY':
      return { message: 'this key appears twice in the same mapping', hint: 'Keep one of them.' };
    case 'TAB_AS_INDENT':
      return { message: 'a tab is used for indentation, which YAML does not allow', hint: 'Indent with spaces.' };
    default:
      return { message: `not valid YAML: ${message.replace(/ at line \d+, column \d+:?[\s\S]*$/, '')}` };
  }
}

/** The character offset of a path, or of its nearest existing ancestor. */
function offsetOf(document: Document.Parsed, path: Path, atKey: boolean): number {
  let node: Node | null = document.contents;
  let offset = node?.range?.[0] ?? 0;
  for (const [i, part] of path.entries()) {
    let next: unknown;
    let key: unknown;
    if (isMap(node)) {
      const pair = pairsByKey(node).get(String(part));
      next = pair?.value;
      key = pair?.key;
    } else if (isSeq(node) && typeof part === 'number') next = node.items[part];
    const keyOffset = isNode(key) ? key.range?.[0] : undefined;
    const nextOffset = isNode(next) ? next.range?.[0] : undefined;
    if (keyOffset === undefined && nextOffset === undefined) break;
    offset = (i === path.length - 1 && atKey ? keyOffset : undefined) ?? nextOffset ?? keyOffset ?? offset;
    node = isNode(next) ? next : null;
  }
  return offset;
}

const pairsByKey = once(
  ({ items }: YAMLMap): ReadonlyMap<string, Pair> =>
    new Map(items.map((pair) => [String(isScalar(pair.key) ? pair.key.value : pair.key), pair])),
);
