import { sha256Of } from '../base/digest.ts';
import { valueAt } from '../config/issues.ts';
import { contentOf, identityOf, kindOf, type ManifestEntry, type WrittenObject } from '../config/manifests.ts';
import type { LiveObject } from '../kube/batches.ts';
import { JOB } from './data.ts';
import { annotationFor, digestsIn, FIELD_DIGESTS, fieldDigest, isCurrent, type Field } from './field-digests.ts';
import { isController, isKubectl, withoutForeignFields } from './foreign-fields.ts';
import type { Inventory } from './inventory.ts';
import { appliedBy, ownersOf, type LiveObjects } from './live.ts';
import { fieldManagerOf, refOf, type ObjectSet } from './object-set.ts';
import { editOf, type Edit } from './ownership.ts';

/** One object that is sent to the API server. */
export interface Change {
  entry: ManifestEntry;
  /** What is sent. It may hold secrets. */
  object: WrittenObject;
  live: LiveObject | undefined;
  /** `missing` and `edited`: the source is as it was applied, but the cluster is not. */
  cause: 'changed' | 'missing' | 'edited';
  /** External changes that it overwrites. */
  overwritten?: Edit | undefined;
  /** Fields that are not sent, because a controller owns them and the source has not changed them. */
  preserved?: Edit | undefined;
}

export interface Comparison {
  changes: readonly Change[];
  /** The last apply succeeded, and was of this very source. */
  isApplied: boolean;
  /** Objects or the inventory must be written. */
  isDue: boolean;
}

export interface Found {
  inventory: Inventory;
  live: LiveObjects;
}

/** Compares a set with the cluster. */
export function compareSet(set: ObjectSet, { inventory, live }: Found): Comparison {
  const isApplied = inventory.digest === set.digest && !inventory.pending;
  const hasRun = jobsThatRan(set, inventory);
  const changes = set.entries.flatMap((entry): Change | [] => {
    const found = live.find(entry.object);
    if (found !== undefined) return (set.source === 'built-in' ? builtInChange : userChange)(entry, found, { set, isApplied }) ?? [];
    if (expires(entry) && hasRun(entry)) return [];
    const object = set.source === 'built-in' ? contentOf(entry) : annotated(contentOf(entry), entry);
    return { entry, object, live: undefined, cause: isApplied ? 'missing' : 'changed' };
  });
  // An edit of the user's own objects may be deliberate, such as scaling down in an incident. It stays until the set is applied for another reason.
  const isSent = !isApplied || changes.some(({ cause }) => cause !== 'edited' || set.source === 'built-in');
  return { changes: isSent ? changes : [], isApplied, isDue: isSent || inventory.stored.legacy };
}

export const isJob = ({ object }: Pick<ManifestEntry, 'object'>): boolean => kindOf(object) === JOB;
export const jobDigest = ({ json }: ManifestEntry): string => sha256Of(json).slice(0, 16);

/** Whether the cluster deletes the object when it has finished. */
export const expires = (entry: ManifestEntry): boolean =>
  isJob(entry) && typeof valueAt(contentOf(entry), ['spec', 'ttlSecondsAfterFinished']) === 'number';

/** Tests whether a Job has run with its present definition. */
export function jobsThatRan(set: ObjectSet, { entries, digest, stored }: Inventory): (entry: ManifestEntry) => boolean {
  // A legacy inventory has no digests of Jobs, only that of all files.
  if (stored.legacy && digest === set.digest) return () => true;
  const ran = new Map(entries.flatMap((entry) => (entry.ran === undefined ? [] : [[identityOf(entry), entry.ran]])));
  return (entry) => ran.get(identityOf(entry.object)) === jobDigest(entry);
}

interface Against {
  set: ObjectSet;
  isApplied: boolean;
}

/** Slipway owns every field of its templates, so any edit is drift. */
function builtInChange(entry: ManifestEntry, live: LiveObject, { isApplied }: Against): Change | undefined {
  const object = contentOf(entry);
  const overwritten = editOf(object, live, { unchanged: isApplied });
  return isApplied && !overwritten ? undefined : { entry, object, live, cause: isApplied ? 'edited' : 'changed', overwritten };
}

function userChange(entry: ManifestEntry, live: LiveObject, { set, isApplied }: Against): Change | undefined {
  const annotation = live.metadata.annotations?.[FIELD_DIGESTS];
  const isSame = annotation === undefined ? isApplied : isCurrent(annotation, entry);
  const owners = ownersOf(live);
  if (isSame && !owners.some(({ manager }) => isKubectl(manager))) return undefined;
  const fieldManager = fieldManagerOf(set);
  const isUnchanged = unchangedFields(entry, { annotation, isManaged: appliedBy(live, fieldManager) !== undefined });
  const { object, omitted } = withoutForeignFields(contentOf(entry), { owners, fieldManager, isUnchanged });
  const edit = editOf(object, live, { unchanged: false });
  const overwritten = edit?.managers.some(isKubectl) ? edit : undefined;
  if (isSame && !overwritten) return undefined;
  const managers = owners.filter(isController).map(({ manager }) => manager);
  const preserved = omitted.length === 0 ? undefined : { object: refOf(live), fields: omitted, managers };
  return { entry, object: annotated(object, entry), live, cause: isSame ? 'edited' : 'changed', overwritten, preserved };
}

/** Without the annotation, an object that is new to Slipway is taken over in full, and the controllers of one that it manages keep their fields. */
function unchangedFields(
  entry: ManifestEntry,
  { annotation, isManaged }: { annotation: string | undefined; isManaged: boolean },
): (field: Field) => boolean {
  if (annotation === undefined) return () => isManaged;
  if (isCurrent(annotation, entry)) return () => true;
  const applied = digestsIn(annotation);
  return (field) => applied.has(fieldDigest(field));
}

/** The annotation also gives Slipway a field in an otherwise empty object, which proves who created it. */
function annotated(object: WrittenObject, entry: ManifestEntry): WrittenObject {
  const metadata = object.metadata as WrittenObject['metadata'] & { annotations?: object | null };
  return {
    ...object,
    metadata: Object.assign({}, metadata, { annotations: { ...metadata.annotations, [FIELD_DIGESTS]: annotationFor(entry) } }),
  };
}
