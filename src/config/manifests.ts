import { type Document, isMap, isNode, isScalar, isSeq, LineCounter, type Scalar, visit } from 'yaml';
import { messageOf, SlipwayError, SlipwayErrors, type Where } from '../base/errors.ts';
import { show, valueAt } from './issues.ts';
import { boundedDocuments, enforceDocumentLimits, enforceLimit, expandedSize } from './manifest-limits.ts';

/** What tells an object from every other one. */
export interface ManifestObject {
  apiVersion: string;
  kind: string;
  /** As written: missing for what has no namespace, and for what lands in `default`. */
  namespace?: string;
  name: string;
}

/** An object with all that is written of it. */
export interface WrittenObject {
  kind: string;
  metadata: { name: string; namespace?: string };
}

/** An object of the files. Its content is kept as JSON, which takes a fraction of the memory of the parsed value. */
export interface ManifestEntry {
  object: ManifestObject;
  json: string;
}

/** A YAML document, by its offsets in `Manifests.text`. */
interface ManifestDocument {
  start: number;
  end: number;
  entries: readonly ManifestEntry[];
}

/** What spec.addons.manifests comes to. */
export interface Manifests {
  /** All files, one after the other, as kubectl reads them. May hold secrets: it is in no plan and in no log. */
  text: string;
  objects: readonly ManifestObject[];
  /** Those that stay until somebody deletes them: all but Jobs with `ttlSecondsAfterFinished`, which the cluster deletes itself. */
  lasting: readonly ManifestObject[];
  /** The objects in full. Their values are as secret as the text. */
  entries: readonly ManifestEntry[];
  documents: readonly ManifestDocument[];
  /** Paths of the files that have at least one object. */
  sources: ReadonlySet<string>;
}

export const contentOf = ({ json }: ManifestEntry): WrittenObject => JSON.parse(json) as WrittenObject;

export interface ManifestFile {
  path: string;
  text: string;
}

/**
 * Reads no further than to the names of the objects and the types of Secrets' values: the rest is for the API server to judge. Throws
 * SlipwayErrors MANIFEST_INVALID (usage) with the position of everything that is wrong, and MANIFEST_TOO_LARGE (usage).
 */
export function parseManifests(given: readonly ManifestFile[]): Manifests {
  const files = given.map(({ path, text }) => ({ path, text: text.replace(/^\uFEFF/, '') }));
  const read = readDocuments(files);
  const found = read.flat().flatMap(({ objects }) => objects);
  let text = '';
  const documents: ManifestDocument[] = [];
  const append = (part: string, within: readonly Pick<ReadDocument, 'start' | 'end' | 'objects'>[]): void => {
    // Every file begins with a separator: kubectl takes a stream that begins with { for nothing but JSON.
    const offset = (text += '---\n').length;
    for (const { start, end, objects } of within)
      documents.push({ start: offset + start, end: offset + Math.min(end, part.length), entries: objects.map(({ entry }) => entry) });
    text += `${part}\n`;
  };
  files.forEach((file, i) => append(file.text.trimEnd(), read[i]!));
  for (const one of found) if (one.again !== undefined) append(one.again, [{ start: 0, end: one.again.length, objects: [one] }]);
  return {
    text,
    objects: found.map(({ entry }) => entry.object),
    lasting: found.filter(({ expires }) => !expires).map(({ entry }) => entry.object),
    entries: found.map(({ entry }) => entry),
    documents,
    sources: new Set(found.map(({ where }) => where.file!)),
  };
}

/** The text with some objects replaced. Documents without such an object stay exactly as they were written. */
export function textWith({ text, documents }: Manifests, replacements: ReadonlyMap<ManifestEntry, WrittenObject>): string {
  const jsonOf = (entry: ManifestEntry): string => (replacements.has(entry) ? JSON.stringify(replacements.get(entry)) : entry.json);
  let [result, copied] = ['', 0];
  for (const { start, end, entries } of documents) {
    if (!entries.some((entry) => replacements.has(entry))) continue;
    result += `${text.slice(copied, start)}${entries.map(jsonOf).join('\n---\n')}\n`;
    copied = end;
  }
  return result + text.slice(copied);
}

/** Reading stops at this many problems: the input is then probably no manifest at all. */
const MAX_FAULTS = 100;

/** The documents of each file. */
function readDocuments(files: readonly ManifestFile[]): ReadDocument[][] {
  enforceDocumentLimits(files);
  const faults: Fault[] = [];
  const first = new Map<string, Where>();
  let bytes = 0;
  const read = files.map((file) => {
    const documents: ReadDocument[] = [];
    for (const document of documentsIn(file)) {
      documents.push(document);
      faults.push(...document.faults.slice(0, MAX_FAULTS));
      enforceLimit('bytes', (bytes += document.size), () => ({ file: file.path }));
      for (const { entry, where } of document.objects) {
        const key = identityOf(entry.object);
        const before = first.get(key);
        if (before)
          faults.push({
            where,
            message: `${nameOf(entry.object)} is already defined in ${before.file}:${before.line}`,
            hint: 'Keep one of the two.',
          });
        else enforceLimit('objects', first.set(key, where).size, () => where);
      }
      if (faults.length > MAX_FAULTS) throw invalid(faults);
    }
    return documents;
  });
  if (faults.length > 0) throw invalid(faults);
  return read;
}

/** In lower case, and equal for the same kind in whatever version of its API it is written: kubectl finds a Namespace also as `namespace`. */
export function kindOf({ apiVersion, kind }: Pick<ManifestObject, 'apiVersion' | 'kind'>): string {
  return `${kind.toLowerCase()}.${groupOf(apiVersion)}`;
}

export const groupOf = (apiVersion: string): string => (apiVersion.includes('/') ? apiVersion.slice(0, apiVersion.indexOf('/')) : '');

/** Equal for the same object. */
export function identityOf({ namespace = 'default', name, ...type }: ManifestObject): string {
  return JSON.stringify([kindOf(type), namespace === '' ? 'default' : namespace, name]);
}

/** `Deployment demo/web` */
export function nameOf({ kind, namespace, name }: ManifestObject): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

/**
 * An object without a field of its own does not tell who made it: it gets one, so that it may be deleted when it leaves the files. All of it is said
 * again, also `spec: {}`: what the same manager leaves out the second time is taken away.
 */
function marked({ apiVersion, kind, ...names }: ManifestObject, { kind: _, metadata, ...rest }: WrittenObject): string {
  const annotations = { 'slipway.dev/made-from': 'spec.addons.manifests' };
  return JSON.stringify({ apiVersion, kind, metadata: { ...names, ...metadata, annotations }, ...rest });
}

/**
 * A Secret with all its keys in `data`; any other object as it is. What came from `stringData` belongs to nobody there, and would stay when it leaves the file.
 *
 * @see https://kubernetes.io/docs/concepts/configuration/secret/ ("The stringData field for a Secret does not work well with server-side apply")
 */
function withoutStringData(object: WrittenObject): WrittenObject {
  const { stringData, ...rest } = object as WrittenObject & Partial<Record<'data' | 'stringData', Record<string, Text> | null>>;
  if (!isSecret(object) || !stringData) return object;
  return { ...rest, data: { ...encoded(rest.data ?? {}, 'utf8'), ...encoded(stringData, 'base64') } } as WrittenObject;
}

/** A value of a Secret. */
type Text = string | Uint8Array | null;

const encoded = (values: Record<string, Text>, encoding: BufferEncoding): Record<string, string> =>
  Object.fromEntries(Object.entries(values).map(([key, text]) => [key, Buffer.from(text ?? '').toString(encoding)]));

interface Fault {
  where: Where;
  message: string;
  hint?: string;
}

interface Found {
  where: Where;
  entry: ManifestEntry;
  /** A second form of the object that is applied after the files: see `marked` and `withoutStringData`. */
  again: string | undefined;
  expires: boolean;
}

interface ReadDocument {
  /** Offsets of its content in the file. */
  start: number;
  end: number;
  /** With its aliases expanded. */
  size: number;
  objects: readonly Found[];
  faults: readonly Fault[];
}

function* documentsIn({ path, text }: ManifestFile): Generator<ReadDocument> {
  const lineCounter = new LineCounter();
  const at = (offset: number): Where => {
    const { line, col } = lineCounter.linePos(offset);
    return { file: path, line: Math.max(1, line), column: Math.max(1, col) };
  };
  // YAML 1.1, as kubectl reads it: a name such as `on` is no text there, and of a key that stands twice the last counts.
  const options = { merge: true, uniqueKeys: false, version: '1.1', logLevel: 'error' } as const;
  for (const document of boundedDocuments(text, { options, lineCounter, at })) yield readDocument(document, at);
}

function readDocument(document: Document.Parsed, at: (offset: number) => Where): ReadDocument {
  const [start, end] = document.contents?.range ?? [0, 0];
  const where = at(start);
  const without = (...faults: Fault[]): ReadDocument => ({ start, end, size: 0, objects: [], faults });
  const [error] = document.errors;
  if (error) return without(unreadable(error, at(error.pos[0])));
  let value: unknown;
  try {
    value = plain(document);
  } catch (cause) {
    return without(unreadable(cause, where));
  }
  if (value === null || value === undefined) return without();
  const size = expandedSize(value, () => where);
  const placed = objectsOf(value);
  // kubectl would drop the first of two objects without a word, and we would delete it.
  if ([[], ...placed.map((one) => one.path)].some((way) => valuesOf(nodeIn(document, way), 'kind').length > 1))
    return without({
      where,
      message: 'the object has more than one kind',
      hint: 'Put a line of --- between two objects, or a dash before each item of a list.',
    });
  const [objects, faults]: [Found[], Fault[]] = [[], []];
  for (const one of placed) {
    const mistyped = mistypedIn(one, document);
    for (const { offset, ...fault } of mistyped) faults.push({ ...fault, where: offset === undefined ? where : at(offset) });
    if (mistyped.length > 0) continue;
    const identified = identify(one.value, where);
    if ('entry' in identified) objects.push(identified);
    else faults.push(identified);
  }
  return { start, end, size, objects, faults };
}

/** Without what the parser quotes: a password that begins with * | > or ! is what it stumbles over. */
function unreadable(error: unknown, where: Where): Fault {
  const words = messageOf(error).replace(/(?<=\S): .*|(?<=escape sequence) .*| !\S+/gs, '');
  // kubectl lets the lines of a quoted text or of brackets begin anywhere.
  const open = /^Missing closing|sufficiently indented/.test(words);
  return {
    where,
    message: `cannot be read as YAML: ${words}`,
    ...(open ? { hint: 'Close it. If it is closed on a later line, indent the following lines deeper than the key.' } : {}),
  };
}

/** kubectl leaves as they are dates, 12:30, and what only looks like a number (e12, more than 16 hexadecimal digits). */
const staysText = ({ value, format }: Scalar): boolean =>
  value instanceof Date ||
  (typeof value === 'number' && (!Number.isFinite(value) || format === 'TIME' || (format === 'HEX' && Math.abs(value) >= 2 ** 64)));

/** With the values that kubectl reads. */
function plain(document: Document.Parsed): unknown {
  visit(document, {
    Scalar(_, node) {
      if (staysText(node)) node.value = node.source;
    },
  });
  // Many aliases are a file's own affair; what a bomb would cost is bounded here.
  return document.toJS({ maxAliasCount: 1000 });
}

/** The nodes that are written under a key, which may stand more than once. */
function valuesOf(node: unknown, key: string | number): unknown[] {
  if (isSeq(node)) return [node.get(key, true)];
  return isMap(node) ? node.items.filter((pair) => isScalar(pair.key) && pair.key.value === key).map((pair) => pair.value) : [];
}

const nodeIn = (document: Document.Parsed, path: Placed['path']): unknown =>
  path.reduce<unknown>((node, key) => valuesOf(node, key).at(-1), document.contents);

/** A value, and the way to it in its document. */
interface Placed {
  value: unknown;
  path: readonly (string | number)[];
}

/** The items of a List are objects of their own. */
function objectsOf(value: unknown, path: Placed['path'] = []): Placed[] {
  const items = valueAt(value, ['items']);
  return /List$/.test(String(valueAt(value, ['kind']))) && Array.isArray(items)
    ? items.flatMap((item, index) => objectsOf(item, [...path, 'items', index]))
    : [{ value, path }];
}

const isSecret = (value: unknown): boolean => valueAt(value, ['apiVersion']) === 'v1' && valueAt(value, ['kind']) === 'Secret';

/** The API server would refuse these with their values, and write its answer to the audit log. */
function mistypedIn({ value, path }: Placed, document: Document.Parsed): { message: string; hint: string; offset: number | undefined }[] {
  if (!isSecret(value)) return [];
  const nodeAt = (keys: string[]): unknown => nodeIn(document, [...path, ...keys]);
  const fault = (keys: string[], wanted: string, hint: string) => {
    const node = nodeAt(keys);
    return { message: `${keys.join('.')} of the Secret is not a ${wanted}`, hint, offset: isNode(node) ? node.range?.[0] : undefined };
  };
  return ['data', 'stringData'].flatMap((field) => {
    const entries = valueAt(value, [field]) ?? {};
    if (typeof entries !== 'object' || Array.isArray(entries)) return fault([field], 'mapping', 'Write it as NAME: VALUE.');
    return Object.entries(entries)
      .filter(([, entry]) => !isText(entry))
      .slice(0, MAX_FAULTS)
      .map(([key]) => fault([field, key], 'string', 'Put it in quotes.'));
  });
}

const isText = (value: unknown): boolean => value === null || typeof value === 'string' || value instanceof Uint8Array;

function identify(value: unknown, where: Where): Fault | Found {
  const fault = (message: string, hint?: string): Fault => ({ where, message, ...(hint === undefined ? {} : { hint }) });
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    return fault(`${typeof value === 'object' ? show(value) : 'a single value'} is not a Kubernetes object`);
  const text = (...path: string[]): string | undefined => {
    const field = valueAt(value, path);
    return typeof field === 'string' && field !== '' ? field : undefined;
  };
  const [apiVersion, kind, name, namespace] = [text('apiVersion'), text('kind'), text('metadata', 'name'), text('metadata', 'namespace')];
  if (apiVersion === undefined) return fault('the object has no apiVersion', 'Write it as text, such as apps/v1.');
  if (kind === undefined) return fault('the object has no kind', 'Write it as text, such as Deployment.');
  if (kind.endsWith('List') && name === undefined) return fault(`the ${kind} has no list of items`, 'Write items: [] for an empty one.');
  if (name === undefined) {
    const generated = text('metadata', 'generateName') !== undefined;
    const written: unknown = valueAt(value, ['metadata', 'name']);
    return fault(
      `the ${kind} has no metadata.name`,
      generated
        ? 'generateName creates a new object each time: give it a fixed name.'
        : written === undefined || written === null
          ? 'Give it a name: an object without one cannot be found again.'
          : `Put it in quotes: YAML reads ${show(written)}, which is not a string.`,
    );
  }
  const { apiVersion: _, kind: __, metadata, ...fields } = value as Record<string, unknown>;
  const { name: ___, namespace: ____, ...labels } = metadata as Record<string, unknown>;
  const isWritten = (field: unknown): boolean =>
    typeof field === 'object' && field !== null ? Object.keys(field).length > 0 : field !== undefined && field !== null;
  const object = { apiVersion, kind, ...(namespace === undefined ? {} : { namespace }), name };
  const written = withoutStringData(value as WrittenObject);
  const json = JSON.stringify(written);
  const isBare = ![...Object.values(fields), ...Object.values(labels)].some(isWritten);
  return {
    where,
    entry: { object, json },
    again: isBare ? marked(object, value as WrittenObject) : written === value ? undefined : json,
    expires: kindOf({ apiVersion, kind }) === 'job.batch' && isWritten(valueAt(value, ['spec', 'ttlSecondsAfterFinished'])),
  };
}

function invalid(faults: readonly Fault[]): SlipwayError {
  const errors = faults
    .slice(0, MAX_FAULTS)
    .map(({ message, where, hint }) => new SlipwayError(message, { code: 'MANIFEST_INVALID', category: 'usage', where, hint }));
  if (errors.length === 1) return errors[0]!;
  const amount = faults.length > MAX_FAULTS ? `more than ${MAX_FAULTS}` : faults.length;
  return new SlipwayErrors(`spec.addons.manifests has ${amount} problems`, { code: 'MANIFEST_INVALID', category: 'usage' }, errors);
}
