import { contentOf, textWith, type ManifestEntry, type Manifests, type WrittenObject } from '../../config/manifests.ts';
import { FIELD_DIGESTS, type AppliedObjects } from '../../view/objects.ts';
import { editsOf, ownersOf, type Edit } from '../steps/ownership.ts';
import { annotationFor, digestsIn, fieldDigest, isCurrent, type Field } from './field-digests.ts';
import { isController, isKubectl, withoutForeignFields } from './foreign-fields.ts';
import { keptBy, presence } from './record.ts';

/** What is sent to the API server for the user's manifests. Both texts may reveal secrets. */
export interface Submission {
  /** The files, without the `preserved` fields. */
  objects: string;
  /** The annotation FIELD_DIGESTS of each object on which it is missing or outdated. */
  digests: string;
  /** Fields that controllers own and the files have not changed. */
  preserved: readonly Edit[];
  /** Edits made with kubectl. */
  overwritten: readonly Edit[];
}

export function submissionOf(manifests: Manifests, found: AppliedObjects): Submission {
  const asKept = keptBy(found);
  const lasting = new Set(manifests.lasting);
  const replacements = new Map<ManifestEntry, WrittenObject>();
  const [preserved, overwritten]: [Edit[], Edit[]] = [[], []];
  let digests = '';
  for (const entry of manifests.entries) {
    const object = asKept(entry.object);
    const annotation = found.fieldDigests.get(presence(object));
    if (lasting.has(entry.object) && !isCurrent(annotation, entry)) digests += annotating(entry);
    const owners = ownersOf(found.owners, object);
    if (owners.length === 0) continue;
    const isUnchanged = comparing(entry, { annotation, isManaged: found.made.has(presence(object)) });
    const { object: sent, omitted } = withoutForeignFields(contentOf(entry), { owners, isUnchanged });
    if (omitted.length > 0) {
      replacements.set(entry, sent);
      const name = object.namespace === undefined ? object.name : `${object.namespace}/${object.name}`;
      preserved.push({ kind: object.kind, name, fields: omitted, managers: owners.filter(isController).map(({ manager }) => manager) });
    }
    overwritten.push(...editsOf(found, { objects: [sent], unchanged: false }).filter(({ managers }) => managers.some(isKubectl)));
  }
  return { objects: textWith(manifests, replacements), digests, preserved, overwritten };
}

/** Without the annotation, an object that is new to Slipway is taken over in full, and the controllers of one that it manages keep their fields. */
function comparing(
  entry: ManifestEntry,
  { annotation, isManaged }: { annotation: string | undefined; isManaged: boolean },
): (field: Field) => boolean {
  if (annotation === undefined) return () => isManaged;
  if (isCurrent(annotation, entry)) return () => true;
  const applied = digestsIn(annotation);
  return (field) => applied.has(fieldDigest(field));
}

function annotating(entry: ManifestEntry): string {
  const { apiVersion, kind, ...names } = entry.object;
  return `---\n${JSON.stringify({ apiVersion, kind, metadata: { ...names, annotations: { [FIELD_DIGESTS]: annotationFor(entry) } } })}\n`;
}
