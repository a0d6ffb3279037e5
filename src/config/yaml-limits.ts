import { CST, Lexer, type LineCounter, YAMLParseError } from 'yaml';
import { formatLimit, MAX_DEPTH, MAX_ENTRIES, MAX_TOKENS } from './input-limits.ts';

export const TOO_DEEP = `lists and mappings are nested more than ${MAX_DEPTH} levels deep, which is the limit`;

export const limitError = (offset: number, message: string): YAMLParseError =>
  new YAMLParseError([offset, offset + 1], 'RESOURCE_EXHAUSTION', message);

/** A list or mapping that has not ended yet. */
interface Open {
  /** Twice the column of a block collection, plus one for a list: a list may start in the column of its key. Infinity inside brackets. */
  indent: number;
  entries: number;
}

/** Tokens that the lexer inserts; they are not in the text. */
const MARKERS: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];

/**
 * Throws a YAMLParseError (RESOURCE_EXHAUSTION) where the text exceeds the limit of tokens, entries or nesting.
 * It only splits the text into tokens, which takes a fifth of the time of parsing it and no memory.
 */
export function checkLimits(text: string, lineCounter?: LineCounter): void {
  const open: Open[] = [];
  let [tokens, offset, lineStart] = [0, 0, 0];
  let [startsEntry, isScalar, inBlockScalar] = [true, false, false];

  function refuse(message: string): never {
    // The parser, which records the lines, does not get to run.
    lineCounter?.addNewLine(0);
    for (const { index } of text.slice(0, offset).matchAll(/\n/g)) lineCounter?.addNewLine(index + 1);
    throw limitError(offset, message);
  }

  function enter(indent: number): void {
    if (open.push({ indent, entries: 0 }) > MAX_DEPTH) refuse(TOO_DEEP);
  }

  function countEntry(indent: number): void {
    while ((open.at(-1)?.indent ?? -1) > indent) open.pop();
    if (open.at(-1)?.indent !== indent) enter(indent);
    if (++open.at(-1)!.entries > MAX_ENTRIES)
      refuse(`a list or mapping has more than ${formatLimit(MAX_ENTRIES)} entries, which is the limit, also for hosts`);
  }

  for (const token of new Lexer().lex(text)) {
    if (MARKERS.includes(token)) {
      isScalar = token === CST.SCALAR;
      continue;
    }
    if (++tokens > MAX_TOKENS) refuse(`the file has more than ${formatLimit(MAX_TOKENS)} YAML tokens, which is the limit`);
    const type = isScalar ? 'scalar' : CST.tokenType(token);
    const inBrackets = open.at(-1)?.indent === Infinity;
    if (type === 'flow-seq-end' || type === 'flow-map-end') {
      if (inBrackets) open.pop();
      startsEntry = false;
    } else if (type === 'comma') startsEntry = true;
    else if (type !== 'space' && type !== 'comment' && type !== 'newline') {
      const isDash = type === 'seq-item-ind';
      // The text of a block scalar is one token, which starts in the first column.
      if (startsEntry && !inBlockScalar) countEntry(inBrackets ? Infinity : 2 * (offset - lineStart) + Number(isDash));
      const opens = type === 'flow-seq-start' || type === 'flow-map-start';
      if (opens) enter(Infinity);
      [startsEntry, inBlockScalar] = [opens || isDash, type === 'block-scalar-header'];
    }
    offset += token.length;
    isScalar = false;
    if (token.endsWith('\n')) [lineStart, startsEntry] = [offset, startsEntry || !inBrackets];
  }
}
