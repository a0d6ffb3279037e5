import { type Document, isMap, isNode, isScalar, isSeq, LineCounter, type Scalar, visit } from 'yaml';
import { messageOf, SlipwayError, SlipwayErrors, type Where } from '../base/errors.ts';
import { sha256Of } from '../base/digest.ts';
import { exactInteger, isExactInteger } from '../base/json.ts';
import { show, valueAt } from './issues.ts';
import { boundedDocuments, enforceDocumentLimits, enforceLimit, expandedSize } from './manifest-limits.ts';

/** The fields that identify an object. */
export interface ManifestObject {
  apiVersion: string;
  kind: string;
  /** As written. Missing for cluster-scoped objects and for those that implicitly go into `default`. */
  namespace?: string;
  name: string;
}

/** An object with all the fields from its manifest. */
export interface WrittenObject {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace?: string };
}

/** An object from the manifest files. Its content is kept as JSON, which takes a fraction of the memory of the parsed value. */
export interface ManifestEntry {
  object: ManifestObject;
  json: string;
}

/** The objects of some manifest files. */
export interface Manifests {
  /** Their content may hold secrets. */
  entries: readonly ManifestEntry[];
  /** The digest of the files' text. Inventories store it, so the way it is computed must not change. */
  digest: string;
  /** Paths of the files that have at least one object. */
  sources: ReadonlySet<string>;
}

export const contentOf = ({ json }: ManifestEntry): WrittenObject => JSON.parse(json) as WrittenObject;

export interface ManifestFile {
  path: string;
  text: string;
}

/**
 * Parses manifests, checking only object names and the types of Secret values. The API server validates the rest. Throws SlipwayErrors
 * MANIFEST_INVALID (usage) with the position of every problem, and MANIFEST_TOO_LARGE (usage).
 */
export function parseManifests(given: readonly ManifestFile[]): Manifests {
  const files = given.map(({ path, text }) => ({ path, text: text.replace(/^\uFEFF/, '') }));
  const found = readDocuments(files).flatMap((documents) => documents.flatMap(({ objects }) => objects));
  const texts = [...files.map(({ text }) => text.trimEnd()), ...found.flatMap(({ normalized }) => normalized ?? [])];
  return {
    entries: found.map(({ entry }) => entry),
    digest: sha256Of(texts.map((text) => `---\n${text}\n`).join('')),
    sources: new Set(found.map(({ where }) => where.file!)),
  };
}

/** Parsing stops at this many problems, because the input is then probably not a manifest. */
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

/** `kind.group`, without the API version. The kind is lowercased because kubectl also accepts `namespace` for Namespace. */
export function kindOf({ apiVersion, kind }: Pick<ManifestObject, 'apiVersion' | 'kind'>): string {
  return `${kind.toLowerCase()}.${groupOf(apiVersion)}`;
}

export const groupOf = (apiVersion: string): string => (apiVersion.includes('/') ? apiVersion.slice(0, apiVersion.indexOf('/')) : '');

/** A key that uniquely identifies the object. */
export function identityOf({ namespace = 'default', name, ...type }: ManifestObject): string {
  return JSON.stringify([kindOf(type), namespace === '' ? 'default' : namespace, name]);
}

/** `Deployment demo/web` */
export function nameOf({ kind, namespace, name }: ManifestObject): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

/** The form in which an object without any field counts towards `Manifests.digest`. */
function marked({ apiVersion, kind, ...names }: ManifestObject, { kind: _, metadata, ...rest }: Omit<WrittenObject, 'apiVersion'>): string {
  const annotations = { 'slipway.dev/made-from': 'spec.addons.manifests' };
  return JSON.stringify({ apiVersion, kind, metadata: { ...names, ...metadata, annotations }, ...rest });
}

/**
 * Moves a Secret's `stringData` into `data`; other objects are unchanged. Keys that come from `stringData` have no field manager in `data`,
 * so they would remain after being removed from the manifest.
 *
 * @see https://kubernetes.io/docs/concepts/configuration/secret/ ("The stringData field for a Secret does not work well with server-side
 * apply")
 */
function withoutStringData(object: WrittenObject): WrittenObject {
  const { stringData, ...rest } = object as WrittenObject & Partial<Record<'data' | 'stringData', Record<string, Text> | null>>;
  if (!isSecret(object) || !stringData) return object;
  return { ...rest, data: { ...encoded(rest.data ?? {}, 'utf8'), ...encoded(stringData, 'base64') } } as WrittenObject;
}

/** A value of a Secret. */
type Text = string | null;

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
  /** A second form of the object that counts towards `Manifests.digest`. */
  normalized: string | undefined;
}

interface ReadDocument {
  /** The size with aliases expanded. */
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
  // Parse YAML 1.1, as kubectl does: a name such as `on` is not a string, and the last of two duplicate keys wins.
  const options = { merge: true, uniqueKeys: false, version: '1.1', logLevel: 'error' } as const;
  for (const document of boundedDocuments(text, { options, lineCounter, at })) yield readDocument(document, at);
}

function readDocument(document: Document.Parsed, at: (offset: number) => Where): ReadDocument {
  const [start] = document.contents?.range ?? [0];
  const where = at(start);
  const without = (...faults: Fault[]): ReadDocument => ({ size: 0, objects: [], faults });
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
  // kubectl would silently drop the first of two merged objects, and Slipway would then prune it.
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
  return { size, objects, faults };
}

/** Removes the input that the parser quotes, because it may be a password that begins with * | > or !. */
function unreadable(error: unknown, where: Where): Fault {
  const words = messageOf(error).replace(/(?<=\S): .*|(?<=escape sequence) .*| !\S+/gs, '');
  // Unlike this parser, kubectl accepts any indentation for the continuation lines of quoted strings and brackets.
  const open = /^Missing closing|sufficiently indented/.test(words);
  return {
    where,
    message: `cannot be read as YAML: ${words}`,
    ...(open ? { hint: 'Close it. If it is closed on a later line, indent the following lines deeper than the key.' } : {}),
  };
}

/** kubectl keeps these as strings: dates, 12:30, and values that only look like numbers (e12, more than 16 hexadecimal digits). */
const staysText = ({ value, format }: Scalar): boolean =>
  value instanceof Date ||
  (typeof value === 'number' && (!Number.isFinite(value) || format === 'TIME' || (format === 'HEX' && Math.abs(value) >= 2 ** 64)));

const isLargeInteger = ({ value, source = '' }: Scalar): boolean =>
  typeof value === 'number' && !Number.isSafeInteger(value) && /^-?[1-9]\d*$/.test(source);

/** Converts a document to the values that kubectl would read. */
function plain(document: Document.Parsed): unknown {
  // The bounds in a CRD's schema are floating-point numbers for the API server too.
  const roundsIntegers = document.get('kind') === 'CustomResourceDefinition';
  visit(document, {
    Scalar(_, node) {
      if (staysText(node)) node.value = node.source;
      else if (!roundsIntegers && isLargeInteger(node)) node.value = exactInteger(BigInt(node.source!));
      else if (node.value instanceof Uint8Array) node.value = Buffer.from(node.value).toString();
    },
  });
  // Allow many aliases, but bound the cost of an alias bomb.
  return document.toJS({ maxAliasCount: 1000 });
}

/** All nodes under a key, which may appear more than once. */
function valuesOf(node: unknown, key: string | number): unknown[] {
  if (isSeq(node)) return [node.get(key, true)];
  return isMap(node) ? node.items.filter((pair) => isScalar(pair.key) && pair.key.value === key).map((pair) => pair.value) : [];
}

const nodeIn = (document: Document.Parsed, path: Placed['path']): unknown =>
  path.reduce<unknown>((node, key) => valuesOf(node, key).at(-1), document.contents);

/** A value and its path in the document. */
interface Placed {
  value: unknown;
  path: readonly (string | number)[];
}

/** Expands a List into its items. */
function objectsOf(value: unknown, path: Placed['path'] = []): Placed[] {
  const items = valueAt(value, ['items']);
  return /List$/.test(String(valueAt(value, ['kind']))) && Array.isArray(items)
    ? items.flatMap((item, index) => objectsOf(item, [...path, 'items', index]))
    : [{ value, path }];
}

const isSecret = (value: unknown): boolean => valueAt(value, ['apiVersion']) === 'v1' && valueAt(value, ['kind']) === 'Secret';

/** Finds Secret values of the wrong type. The API server would quote them in its error, which also goes to the audit log. */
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

const isText = (value: unknown): boolean => value === null || (typeof value === 'string' && !isExactInteger(value));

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
    normalized: isBare ? marked(object, value as WrittenObject) : written === value ? undefined : json,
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
