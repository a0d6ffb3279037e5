import * as z from 'zod';
import { kindOf, type ManifestObject } from '../../config/manifests.ts';
import type { AppliedObjects } from '../../view/objects.ts';

/** Rendered charts write a namespace also into objects that belong to none. The cluster ignores it: with another one, or without, it is the same object. */
export function keptBy({ unscoped }: AppliedObjects): (object: ManifestObject) => ManifestObject {
  const kinds = new Set(unscoped.map(kindOf));
  return (object) => (kinds.has(kindOf(object)) ? { apiVersion: object.apiVersion, kind: object.kind, name: object.name } : object);
}

/** What kubectl get and delete take for the object; one line, so that it can be counted and compared. */
export function stub({ apiVersion, kind, namespace, name }: ManifestObject): string {
  return JSON.stringify({ apiVersion, kind, metadata: { ...(namespace === undefined ? {} : { namespace }), name } });
}

const stubSchema = z.strictObject({
  apiVersion: z.string().regex(/^([a-z0-9][a-z0-9.-]*\/)?[a-z0-9]+$/),
  kind: z.string().regex(/^[A-Za-z][A-Za-z0-9]*$/),
  metadata: z.strictObject({
    namespace: z
      .string()
      .regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/)
      .exactOptional(),
    // Some kinds take more than DNS names (system:node), and all of them what can be a part of a path.
    name: z.string().regex(/^[^\s/%\p{C}]{1,253}$/u),
  }),
});

/** Nothing, where it is no object that can have been applied. */
export function fromStub(line: string): ManifestObject[] {
  try {
    const { apiVersion, kind, metadata } = stubSchema.parse(JSON.parse(line));
    return [{ apiVersion, kind, ...metadata }];
  } catch {
    return [];
  }
}

/** As the probe prints it. */
export function presence({ apiVersion, kind, namespace, name }: ManifestObject): string {
  return `${apiVersion} ${kind} ${namespace === undefined || namespace === 'default' ? '' : namespace}/${name}`;
}
