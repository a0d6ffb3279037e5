import { type Document, isMap, isNode, isScalar, isSeq, LineCounter, parseAllDocuments, type Scalar, visit } from 'yaml';
import { messageOf, SlipwayError, SlipwayErrors, type Where } from '../base/errors.ts';
import { show, valueAt } from './issues.ts';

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

/** What spec.addons.manifests comes to. */
export interface Manifests {
  /** All files, one after the other, as kubectl reads them. May hold secrets: it is in no plan and in no log. */
  text: string;
  objects: readonly ManifestObject[];
  /** Those that stay until somebody deletes them: all but Jobs with `ttlSecondsAfterFinished`, which the cluster deletes itself. */
  lasting: readonly ManifestObject[];
  /** The objects in full. Their values are as secret as the text. */
  written: readonly WrittenObject[];
}

export interface ManifestFile {
  path: string;
  text: string;
}

/**
 * Reads no further than to the names of the objects and the types of Secrets' values: the rest is for the API server to judge. Throws
 * SlipwayErrors MANIFEST_INVALID (usage) with the position of everything that is wrong.
 */
export function parseManifests(files: readonly ManifestFile[]): Manifests {
  const found = files.flatMap(objectsIn);
  const errors = found.flatMap((entry) => ('message' in entry ? [entry] : []));
  const objects = found.flatMap((entry) => ('object' in entry ? [entry] : []));
  const first = new Map<string, Where>();
  for (const { object, where } of objects) {
    const key = identityOf(object);
    const before = first.get(key);
    if (before)
      errors.push({
        where,
        message: `${nameOf(object)} stands in ${before.file}:${before.line} already`,
        hint: 'Keep one of the two.',
      });
    else first.set(key, where);
  }
  if (errors.length > 0) throw invalid(errors);
  const written = objects.map(({ value }) => withoutStringData(value));
  const again = objects.flatMap((entry, i) => (entry.bare ? marked(entry) : written[i] === entry.value ? [] : JSON.stringify(written[i])));
  return {
    // Every file begins with a separator: kubectl takes a stream that begins with { for nothing but JSON.
    text: [...files.map(({ text }) => text.replace(/^\uFEFF/, '').trimEnd()), ...again].map((text) => `---\n${text}\n`).join(''),
    objects: objects.map(({ object }) => object),
    lasting: objects.filter(({ expires }) => !expires).map(({ object }) => object),
    written,
  };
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
function marked({ object: { apiVersion, kind, ...names }, value: { kind: _, metadata, ...rest } }: Found): string {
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
  object: ManifestObject;
  value: WrittenObject;
  /** Nothing is written of it but what it is called. */
  bare: boolean;
  expires: boolean;
}

function objectsIn({ path, text }: ManifestFile): (Fault | Found)[] {
  const lineCounter = new LineCounter();
  const at = (offset: number): Where => {
    const { line, col } = lineCounter.linePos(offset);
    return { file: path, line: Math.max(1, line), column: Math.max(1, col) };
  };
  // YAML 1.1, as kubectl reads it: a name such as `on` is no text there, and of a key that stands twice the last counts.
  const documents = parseAllDocuments(text, {
    lineCounter,
    merge: true,
    uniqueKeys: false,
    version: '1.1',
    prettyErrors: false,
    logLevel: 'error',
  });
  return [...documents].flatMap((document): (Fault | Found)[] => {
    const [error] = document.errors;
    if (error) return [unreadable(error, at(error.pos[0]))];
    if (document.contents === null) return [];
    const where = at(document.contents.range[0]);
    let value: unknown;
    try {
      value = plain(document);
    } catch (cause) {
      return [unreadable(cause, where)];
    }
    if (value === null || value === undefined) return [];
    const objects = objectsOf(value);
    // kubectl would drop the first of two objects without a word, and we would delete it.
    if ([[], ...objects.map((one) => one.path)].some((way) => valuesOf(nodeIn(document, way), 'kind').length > 1))
      return [
        {
          where,
          message: 'the object has more than one kind',
          hint: 'Put a line of --- between two objects, or a dash before each item of a list.',
        },
      ];
    return objects.flatMap((one) => [
      identify(one.value, where),
      ...mistypedIn(one, document).map(({ offset, ...fault }) => ({ ...fault, where: offset === undefined ? where : at(offset) })),
    ]);
  });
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
    return { message: `${keys.join('.')} of the Secret is no ${wanted}`, hint, offset: isNode(node) ? node.range?.[0] : undefined };
  };
  return ['data', 'stringData'].flatMap((field) => {
    const entries = valueAt(value, [field]) ?? {};
    if (typeof entries !== 'object' || Array.isArray(entries)) return fault([field], 'mapping', 'Write it as NAME: VALUE.');
    return Object.entries(entries)
      .filter(([, entry]) => !isText(entry))
      .map(([key]) => fault([field, key], 'text', 'Put it in quotes.'));
  });
}

const isText = (value: unknown): boolean => value === null || typeof value === 'string' || value instanceof Uint8Array;

function identify(value: unknown, where: Where): Fault | Found {
  const fault = (message: string, hint?: string): Fault => ({ where, message, ...(hint === undefined ? {} : { hint }) });
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    return fault(`${typeof value === 'object' ? show(value) : 'a single value'} is no Kubernetes object`);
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
        ? 'generateName makes another object each time: give it a name of its own.'
        : written === undefined || written === null
          ? 'Give it a name: an object without one cannot be found again.'
          : `Put it in quotes: YAML reads ${show(written)}, which is no text.`,
    );
  }
  const { apiVersion: _, kind: __, metadata, ...fields } = value as Record<string, unknown>;
  const { name: ___, namespace: ____, ...labels } = metadata as Record<string, unknown>;
  const isWritten = (field: unknown): boolean =>
    typeof field === 'object' && field !== null ? Object.keys(field).length > 0 : field !== undefined && field !== null;
  return {
    where,
    object: { apiVersion, kind, ...(namespace === undefined ? {} : { namespace }), name },
    value: value as WrittenObject,
    bare: ![...Object.values(fields), ...Object.values(labels)].some(isWritten),
    expires: kindOf({ apiVersion, kind }) === 'job.batch' && isWritten(valueAt(value, ['spec', 'ttlSecondsAfterFinished'])),
  };
}

function invalid(faults: readonly Fault[]): SlipwayError {
  const errors = faults.map(
    ({ message, where, hint }) => new SlipwayError(message, { code: 'MANIFEST_INVALID', category: 'usage', where, hint }),
  );
  if (errors.length === 1) return errors[0]!;
  return new SlipwayErrors(`spec.addons.manifests has ${errors.length} problems`, { code: 'MANIFEST_INVALID', category: 'usage' }, errors);
}
