import { parseAllDocuments } from 'yaml';
import * as z from 'zod';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { identityOf } from '../../config/manifests.ts';

const objectSchema = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({
    // Hooks may have a generateName instead.
    name: z.string().default(''),
    namespace: z.string().nullish(),
    annotations: z.record(z.string(), z.unknown()).nullish(),
  }),
});

const listSchema = z.object({ kind: z.string().endsWith('List'), items: z.array(z.unknown()) });

/** A complete object as a chart or a kustomization renders it. It may hold secrets. Without a namespace, it is in that of its release, or cluster-scoped. */
export type RenderedObject = z.output<typeof objectSchema>;

/** The objects of a YAML stream, with lists flattened. `origin` names the stream in errors. Throws MANIFEST_INVALID (usage). */
export function objectsIn(text: string, origin: string): RenderedObject[] {
  const invalid = (why: string): SlipwayError =>
    new SlipwayError(`${origin} has an invalid object: ${why}`, {
      code: 'MANIFEST_INVALID',
      category: 'usage',
      hint: 'Every document must be a Kubernetes object with apiVersion, kind and metadata. Check the templates and the values.',
    });
  const flatten = (value: unknown): RenderedObject[] => {
    if (value === null) return [];
    const list = listSchema.safeParse(value).data;
    if (list) return list.items.flatMap(flatten);
    const { data, error } = objectSchema.safeParse(value);
    if (error) throw invalid(`${error.issues[0]!.path.join('.') || 'the document'}: ${error.issues[0]!.message}`);
    return [data];
  };
  // Helm accepts duplicate keys. Pretty errors would quote lines, which may hold secrets.
  return parseAllDocuments(text, { merge: true, uniqueKeys: false, prettyErrors: false, logLevel: 'silent' }).flatMap((document) => {
    if (document.errors.length > 0) throw invalid(messageOf(document.errors[0]));
    return flatten(document.toJS({ maxAliasCount: 10_000 }));
  });
}

/** The objects that are not among `others`, for a release in `namespace`. */
export function without(objects: readonly RenderedObject[], others: readonly RenderedObject[], namespace: string): RenderedObject[] {
  const identity = ({ apiVersion, kind, metadata }: RenderedObject): string =>
    identityOf({ apiVersion, kind, name: metadata.name, namespace: metadata.namespace || namespace });
  const known = new Set(others.map(identity));
  return objects.filter((object) => !known.has(identity(object)));
}

const CONTAINER_LISTS: readonly string[] = ['containers', 'initContainers'];

/** The images that the objects name: in pod templates at any depth, and in `spec.image`, where custom resources usually have theirs. */
export function imagesOf(objects: readonly RenderedObject[]): string[] {
  const images = new Set<string>();
  const visit = (value: unknown, key: string): void => {
    if (Array.isArray(value)) return value.forEach((item) => visit(item, key));
    if (typeof value !== 'object' || value === null) return;
    const { image } = value as { image?: unknown };
    if (typeof image === 'string' && image !== '' && (key === 'spec' || CONTAINER_LISTS.includes(key))) images.add(image);
    for (const [name, inner] of Object.entries(value)) visit(inner, name);
  };
  for (const object of objects) if (object.kind !== 'CustomResourceDefinition') visit(object, '');
  return [...images].sort();
}
