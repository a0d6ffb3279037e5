import * as z from 'zod';
import type { Path } from './problem.ts';
import { clusterFileSchema } from './schema.ts';

/** The subset of JSON Schema (draft 2020-12) that the cluster file schema uses. */
export interface JsonSchema {
  $ref?: string;
  type?: string | string[];
  description?: string;
  default?: unknown;
  enum?: unknown[];
  const?: string | number | boolean;
  properties?: Record<string, JsonSchema>;
  required?: string[];
  additionalProperties?: JsonSchema | boolean;
  propertyNames?: JsonSchema;
  items?: JsonSchema;
  anyOf?: JsonSchema[];
  minimum?: number;
  maximum?: number;
  pattern?: string;
  examples?: unknown[];
  [key: string]: unknown;
}

let cached: JsonSchema | undefined;

/** The JSON Schema of the cluster file as a user may write it. */
export function fileShape(): JsonSchema {
  cached ??= {
    ...(z.toJSONSchema(clusterFileSchema, { io: 'input' }) as JsonSchema),
    patternProperties: { '^x-': { description: 'Extension field, ignored by Slipway. Use it to hold YAML anchors.' } },
  };
  return cached;
}

/** The schemas that apply at a path: several if there are alternatives, none if the path is not allowed. */
function shapesAt(path: Path): readonly JsonSchema[] {
  return path.reduce<readonly JsonSchema[]>((shapes, part) => shapes.flatMap((shape) => inside(shape, part)), [fileShape()]);
}

/** Resolves `anyOf` into its alternatives. */
export function alternatives(shape: JsonSchema): readonly JsonSchema[] {
  return shape.anyOf === undefined ? [shape] : shape.anyOf.flatMap(alternatives);
}

function inside(shape: JsonSchema, part: string | number): readonly JsonSchema[] {
  return alternatives(shape).flatMap((one) => {
    if (typeof part === 'number') return one.items === undefined ? [] : [one.items];
    const property = one.properties !== undefined && Object.hasOwn(one.properties, part) ? one.properties[part] : undefined;
    if (property !== undefined) return [property];
    if (typeof one.additionalProperties !== 'object') return [];
    const keys = one.propertyNames?.enum;
    return keys === undefined || keys.includes(part) ? [one.additionalProperties] : [];
  });
}

/** The keys that the mapping at a path may have. */
export function keysAt(path: Path): readonly string[] {
  return shapesAt(path).flatMap((shape) =>
    alternatives(shape).flatMap((one) => [
      ...Object.keys(one.properties ?? {}),
      ...((one.propertyNames?.enum as string[] | undefined) ?? []),
    ]),
  );
}

/** Example values for a path. */
export function examplesAt(path: Path): readonly string[] {
  return shapesAt(path).flatMap((shape) => alternatives(shape).flatMap((one) => (one.examples ?? []).map(String)));
}

/** A short description of each alternative that is allowed at a path: `auto`, `a string`, `{ mirror }`. */
export function allowedAt(path: Path): readonly string[] {
  return [...new Set(shapesAt(path).flatMap(alternatives).flatMap(allowedBy))];
}

function allowedBy(shape: JsonSchema): string[] {
  if (shape.const !== undefined) return [String(shape.const)];
  if (shape.enum !== undefined) return shape.enum.map(String);
  if (shape.properties !== undefined) return [`{ ${Object.keys(shape.properties).join(', ')} }`];
  const types = Array.isArray(shape.type) ? shape.type : [shape.type ?? ''];
  return types.map(
    (type) =>
      ({ string: 'a string', number: 'a number', integer: 'a whole number', boolean: 'true or false', array: 'a list' })[type] ??
      'a mapping',
  );
}
