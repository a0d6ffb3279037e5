import type { WrittenObject } from '../config/manifests.ts';
import type { LiveObject, OwnedFields } from '../kube/batches.ts';
import { appliedBy } from './live.ts';
import { ownedAt, partsOf } from './ownership.ts';

/** Exported manifests often have these, and the API server sets them itself. */
const SERVER_METADATA: readonly string[] = ['creationTimestamp', 'generation', 'managedFields', 'resourceVersion', 'uid'];

/**
 * The live values of all fields that applying `next` can change: those that the manager owns, and those that `next` sets. Applying the result undoes
 * `next`, so no earlier manifest has to be stored. It is also the left side of a diff.
 */
export const previousOf = (live: LiveObject, next: WrittenObject, fieldManager: string): WrittenObject =>
  select(withoutServerFields(live), appliedBy(live, fieldManager)?.fieldsV1, next) as WrittenObject;

export function withoutServerFields({ metadata, ...rest }: WrittenObject): WrittenObject {
  const { status: _, ...object } = rest as typeof rest & { status?: unknown };
  const written = Object.entries(metadata).filter(([key]) => !SERVER_METADATA.includes(key));
  return { ...object, metadata: Object.fromEntries(written) as WrittenObject['metadata'] };
}

function select(value: unknown, owned: OwnedFields | undefined, next: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  // Lists and mappings that are owned as a whole are also replaced as a whole.
  if (owned === undefined ? Array.isArray(value) : Object.keys(owned).length === 0) return value;
  const wanted = new Map(partsOf(next).map(([{ key }, inner]) => [key, inner]));
  const selected = partsOf(value).flatMap(([part, inner]): [string, unknown][] => {
    const ours = owned && ownedAt(owned, part);
    // An entry without a name has its position as its key, which says nothing about the other list.
    const isWanted = wanted.has(part.key) && !('entry' in part && /^\d+$/.test(part.key));
    return ours === undefined && !isWanted ? [] : [[part.key, select(inner, ours, isWanted ? wanted.get(part.key) : undefined)]];
  });
  return Array.isArray(value) ? selected.map(([, inner]) => inner) : Object.fromEntries(selected);
}
