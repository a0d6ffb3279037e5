import type { WrittenObject } from '../config/manifests.ts';
import type { OwnedFields, Owner } from '../kube/batches.ts';
import { isOurs, mergeKeysOf, ownedAt, partsOf } from './ownership.ts';
import type { Field } from './field-digests.ts';

/** A person's edit with kubectl is drift, and is overwritten. */
export const isKubectl = (manager: string): boolean => manager.startsWith('kubectl');

/** `before-first-apply` is the API server's name for the unknown creator of an object. */
export const isController = (owner: Owner): boolean =>
  !isOurs(owner) && !isKubectl(owner.manager) && owner.manager !== 'before-first-apply';

/** A field with the parts of metadata.managedFields that apply to it. */
interface Position extends Field {
  ours: OwnedFields | undefined;
  theirs: readonly OwnedFields[];
  /** The files have changed neither it nor anything in it. */
  unchanged: boolean;
  /** Fields that identify it in its list, and must be sent in any case. */
  mergeKeys: readonly string[];
}

interface Ownership {
  owners: readonly Owner[];
  fieldManager: string;
  /** Whether the files have the value that was last applied. */
  isUnchanged(field: Field): boolean;
}

/**
 * The object without the unchanged fields that controllers have taken over, and the paths of those fields. Server-side apply leaves a field alone that its
 * sender neither owns nor sends.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#conflicts
 */
export function withoutForeignFields(
  object: WrittenObject,
  { owners, fieldManager, isUnchanged }: Ownership,
): { object: WrittenObject; omitted: string[] } {
  const omitted: string[] = [];
  const strip = (parent: Position): unknown => {
    const rest = partsOf(parent.value).flatMap(([part, value]): [string, unknown][] => {
      const theirs = parent.theirs.flatMap((owned) => ownedAt(owned, part) ?? []);
      if (theirs.length === 0 || parent.mergeKeys.includes(part.key)) return [[part.key, value]];
      const path = [...parent.path, part.key];
      const ours = parent.ours && ownedAt(parent.ours, part);
      const unchanged = parent.unchanged || isUnchanged({ path, value });
      if (unchanged && ours === undefined && theirs.some(isWhole)) {
        omitted.push(path.join('.'));
        return [];
      }
      const mergeKeys = parent.theirs.flatMap((owned) => mergeKeysOf(owned, part));
      return [[part.key, typeof value === 'object' && value !== null ? strip({ path, value, ours, theirs, unchanged, mergeKeys }) : value]];
    });
    return Array.isArray(parent.value) ? rest.map(([, value]) => value) : Object.fromEntries(rest);
  };
  const ours = owners.find(({ manager }) => manager === fieldManager)?.fieldsV1;
  const theirs = owners.filter(isController).map(({ fieldsV1 }) => fieldsV1);
  return { object: strip({ path: [], value: object, ours, theirs, unchanged: false, mergeKeys: [] }) as WrittenObject, omitted };
}

/** A scalar, or a list or mapping that is replaced as a whole. */
const isWhole = (owned: OwnedFields): boolean => Object.keys(owned).length === 0;
