import { isDeepStrictEqual } from 'node:util';
import { type Document, isMap, isNode, isSeq, type Node, stringify, type YAMLSeq } from 'yaml';
import { SlipwayError } from '../base/errors.ts';
import { readDocument } from './document.ts';
import { valueAt } from './issues.ts';
import { parseYaml, yamlValue } from './limited-yaml.ts';
import { flowText } from './render.ts';
import { DEFAULT_KUBERNETES_VERSION, type ClusterFileInput } from './schema.ts';
import { didYouMean } from './suggest.ts';

export type HostInput = ClusterFileInput['spec']['hosts'][number];

/**
 * Appends a host to the text of a cluster file, and preserves the rest of the file. Throws SlipwayError CLUSTER_FILE_NOT_EDITABLE (usage)
 * if the file cannot be changed safely. Use parseCluster to validate the result.
 */
export function addHost(text: string, hostInput: HostInput): string {
  // Drops undefined fields.
  const host = JSON.parse(JSON.stringify(hostInput)) as HostInput;
  const { document, list, value } = open(text);
  const expected = [...hostsOf(value), host];
  const last = list.items.at(-1);
  if (isNode(last) && last.range) {
    const edited = list.flow === true ? splice(text, [last.range[1], last.range[1]], `, ${flowText(host)}`) : withEntry(text, last, host);
    if (isAsMeant(edited, value, expected)) return edited;
  }
  list.add(document.createNode(host, { flow: true }));
  return rewritten({ text, document }, (whole) => isAsMeant(whole, value, expected));
}

/**
 * Removes the hosts with these names or addresses from the text of a cluster file, and keeps the comments around them. All are removed in
 * one edit, because the file may be long and one entry may refer to another. Throws SlipwayError HOST_UNKNOWN, LAST_HOST or
 * CLUSTER_FILE_NOT_EDITABLE (usage).
 */
export function removeHosts(text: string, names: readonly string[]): string {
  const { document, list, value } = open(text);
  const hosts = hostsOf(value);
  const leaving = new Set(names.map(placeAmong(hosts)));
  const stays = (_: unknown, index: number): boolean => !leaving.has(index);
  const expected = hosts.filter(stays);
  if (expected.length === 0) {
    throw new SlipwayError(`The cluster file has no hosts other than ${names.join(', ')}`, {
      code: 'LAST_HOST',
      category: 'usage',
      hint: 'slipway reset uninstalls from all hosts.',
    });
  }
  const last = hosts.findLastIndex(stays);
  // Remove from the end, so that the offsets of the remaining entries stay valid.
  const edited = [...leaving]
    .sort((a, b) => b - a)
    .map((index) => (list.flow === true ? flowEntry(list, index, last) : blockEntry(text, list, index)))
    .reduce((rest, entry) => splice(rest, entry, ''), text);
  if (isAsMeant(edited, value, expected)) return edited;
  list.items = list.items.filter(stays);
  return rewritten({ text, document }, (whole) => isAsMeant(whole, value, expected));
}

/** Returns a function that finds a host's index by name or address. That function throws HOST_UNKNOWN (usage). */
function placeAmong(hosts: readonly unknown[]): (name: string) => number {
  const names = hosts.map((host) => String(valueAt(host, ['name']) ?? valueAt(host, ['address'])));
  return (name) => {
    const byName = names.indexOf(name);
    const index = byName >= 0 ? byName : hosts.findIndex((host) => valueAt(host, ['address']) === name);
    if (index >= 0) return index;
    const guess = didYouMean(name, names);
    const hint = guess === undefined ? `Hosts in the file: ${names.join(', ')}.` : `Did you mean ${guess}?`;
    throw new SlipwayError(`The cluster file has no host ${name}`, { code: 'HOST_UNKNOWN', category: 'usage', hint });
  };
}

/**
 * Sets the scalar at a path such as `['spec', 'kubernetes', 'version']` in the text of a cluster file, adding missing sections. Throws
 * SlipwayError CLUSTER_FILE_NOT_EDITABLE (usage).
 */
export function setField(text: string, path: readonly string[], field: string | number | boolean): string {
  const { document } = open(text);
  const expected = plain(text) as Record<string, unknown>;
  path.slice(0, -1).reduce<Record<string, unknown>>((parent, key) => (parent[key] ??= {}) as Record<string, unknown>, expected)[
    path.at(-1)!
  ] = field;
  const edited = withField({ text, document }, path, field);
  if (edited !== undefined && isDeepStrictEqual(plain(edited), expected)) return edited;
  try {
    document.setIn(path, field);
  } catch (error) {
    // The path goes through an alias.
    throw notEditable(error);
  }
  return rewritten({ text, document }, (whole) => isDeepStrictEqual(plain(whole), expected));
}

/** Writes the Kubernetes version into a file that relied on the default, if the default is no longer the version `meant`. */
export function keepVersion(text: string, meant: string): string {
  const path = ['spec', 'kubernetes', 'version'];
  return meant === DEFAULT_KUBERNETES_VERSION || valueAt(plain(text), path) !== undefined ? text : setField(text, path, meant);
}

function open(text: string): { document: Document.Parsed; list: YAMLSeq; value: unknown } {
  try {
    const value = yamlValue(text);
    // Parsed again, because an edit must keep the aliases.
    const document = parseYaml(text);
    const list = document.getIn(['spec', 'hosts'], true);
    if (isSeq(list)) return { document, list, value };
  } catch (error) {
    throw notEditable(error);
  }
  throw notEditable();
}

function hostsOf(value: unknown): unknown[] {
  const hosts = valueAt(value, ['spec', 'hosts']);
  return Array.isArray(hosts) ? hosts : [];
}

/** An edit by text position is accepted only if the result parses to exactly the expected value. */
function isAsMeant(edited: string, before: unknown, hosts: readonly unknown[]): boolean {
  const after = plain(edited);
  if (typeof before !== 'object' || before === null || after === undefined) return false;
  const spec = valueAt(before, ['spec']) as Record<string, unknown>;
  return isDeepStrictEqual(after, { ...before, spec: { ...spec, hosts } });
}

function plain(text: string): unknown {
  try {
    return yamlValue(text);
  } catch {
    // For example, an alias whose anchor was removed with the host.
    return undefined;
  }
}

/** Serializes the whole edited document. This also reformats numbers, so it fails if a flag would change, such as from 0123 to 123. */
function rewritten({ text, document }: { text: string; document: Document.Parsed }, isRight: (whole: string) => boolean): string {
  const flags = (of: string): unknown => valueAt(readDocument(of, '').written, ['spec', 'components']);
  try {
    const whole = document.toString({ lineWidth: 0 });
    if (isRight(whole) && isDeepStrictEqual(flags(whole), flags(text))) return whole;
  } catch (error) {
    throw notEditable(error);
  }
  throw notEditable();
}

function notEditable(cause?: unknown): SlipwayError {
  return new SlipwayError('The cluster file cannot be changed here without risk to the rest of it', {
    code: 'CLUSTER_FILE_NOT_EDITABLE',
    category: 'usage',
    hint: 'If an alias (*name) refers to the value being changed, replace the alias with its value. Otherwise edit the file by hand; slipway validate checks it.',
    cause,
  });
}

/** Appends a host to a block list, in the style of the last entry. */
function withEntry(text: string, last: Node, host: HostInput): string {
  if (!last.range) return text;
  const dash = ' '.repeat(columnOfDash(text, last.range[0]));
  const lines = isMap(last) && last.flow !== true ? stringify(host, { lineWidth: 0 }).trimEnd().split('\n') : [flowText(host)];
  const newline = text.includes('\r\n') ? '\r\n' : '\n';
  const entry = lines.map((line, i) => `${dash}${i === 0 ? '- ' : '  '}${line}${newline}`).join('');
  const end = lineEnd(text, last.range[1]);
  return splice(text, [end, end], `${text.slice(0, end).endsWith('\n') ? '' : newline}${entry}`);
}

/** The start and end offsets of a block list entry, in whole lines. */
function blockEntry(text: string, list: YAMLSeq, index: number): [number, number] {
  const item = list.items[index];
  if (!isNode(item) || !item.range) return [0, 0];
  return [text.lastIndexOf('\n', item.range[0] - 1) + 1, lineEnd(text, item.range[1])];
}

/** The start and end offsets of a flow list entry, including the comma on the side of the last remaining entry. */
function flowEntry(list: YAMLSeq, index: number, last: number): [number, number] {
  const [before, item, after] = [list.items[index - 1], list.items[index], list.items[index + 1]].map((node) =>
    isNode(node) ? node.range : undefined,
  );
  if (!item) return [0, 0];
  if (after && index < last) return [item[0], after[0]];
  return before ? [before[1], item[1]] : [0, 0];
}

/** Replaces the scalar at the path, or inserts the missing part of the path as the first entry of the deepest existing mapping. */
function withField(
  { text, document }: { text: string; document: Document.Parsed },
  path: readonly string[],
  field: string | number | boolean,
): string | undefined {
  const node: unknown = document.getIn(path, true);
  if (isNode(node) && node.range) return splice(text, [node.range[0], node.range[1]], flowText(field));
  const depth = path.findLastIndex((_, i) => isMap(document.getIn(path.slice(0, i), true)));
  const parent: unknown = depth < 0 ? undefined : document.getIn(path.slice(0, depth), true);
  const first = isMap(parent) ? parent.items[0]?.key : undefined;
  if (!isNode(first) || !first.range) return undefined;
  const missing = path.slice(depth);
  const entry = `${missing[0]}: ${flowText(missing.slice(1).reduceRight<unknown>((value, key) => ({ [key]: value }), field))}`;
  const start = first.range[0];
  if (isMap(parent) && parent.flow === true) return splice(text, [start, start], `${entry}, `);
  const indent = text.slice(text.lastIndexOf('\n', start - 1) + 1, start);
  return splice(text, [start, start], `${entry}\n${indent}`);
}

function splice(text: string, [from, to]: readonly [number, number], insert: string): string {
  return text.slice(0, from) + insert + text.slice(to);
}

/** The column of the dash that starts the entry at this offset. */
function columnOfDash(text: string, offset: number): number {
  const start = text.lastIndexOf('\n', offset - 1) + 1;
  return Math.max(0, text.slice(start, offset).lastIndexOf('-'));
}

/** The offset just past the line on which the value at this offset ends. */
function lineEnd(text: string, offset: number): number {
  if (offset > 0 && text[offset - 1] === '\n') return offset;
  const end = text.indexOf('\n', offset);
  return end === -1 ? text.length : end + 1;
}
