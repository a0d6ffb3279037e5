import { SYSTEM_NAMESPACES } from '../../components/cluster.ts';
import { valueAt } from '../../config/issues.ts';
import { contentOf, groupOf, identityOf, kindOf, type ManifestObject, type Manifests } from '../../config/manifests.ts';
import type { AppliedObjects } from '../../view/objects.ts';
import { CRD, dataIn } from './data.ts';
import { fromStub, keptBy, presence, stub } from './record.ts';

/** What becomes of the objects that were applied earlier and are no longer in the files. */
export interface Pruning {
  /** In the order of deletion. */
  deleted: readonly ManifestObject[];
  /** They hold user data, and stay in the record so that a later --delete-data finds them. */
  kept: readonly ManifestObject[];
  /** Not deleted, because the cluster or an object in the files depends on them. */
  needed: readonly ManifestObject[];
  /** Not deleted, because they were not created from the files. */
  unmanaged: readonly ManifestObject[];
  /** The lines that the record has afterwards. */
  record: readonly string[];
  /** Whether it has other lines now. */
  isDue: boolean;
}

type Outcome = 'deleted' | 'kept' | 'needed' | 'unmanaged' | 'forgotten';

export function pruningOf(manifests: Manifests, found: AppliedObjects, { deleteData }: { deleteData: boolean }): Pruning {
  const asKept = keptBy(found);
  const wanted = new Set(manifests.objects.map(stub));
  const staying = manifests.objects.map(asKept);
  const known = new Set(staying.map(identityOf));
  const isNeeded = neededBy({ ...manifests, objects: staying });
  const outcomeOf = (object: ManifestObject): Outcome => {
    const isPresent = found.present.has(presence(object));
    if (known.has(identityOf(object))) return 'forgotten';
    if (isPresent && !found.made.has(presence(object))) return 'unmanaged';
    if (isNeeded(object)) return 'needed';
    if (deleteData || dataIn(object, found) === undefined) return 'deleted';
    // An object that the probe did not report may still exist, so it is never passed on for deletion.
    return isPresent ? 'kept' : 'forgotten';
  };
  const stale = found.recorded.filter((line) => !wanted.has(line));
  const judged = stale
    .flatMap((line) =>
      fromStub(line)
        .map(asKept)
        .map((object) => ({ line, object, outcome: outcomeOf(object) })),
    )
    .sort((a, b) => rank(a.object) - rank(b.object));
  const objects = (wish: Outcome): ManifestObject[] => judged.filter(({ outcome }) => outcome === wish).map(({ object }) => object);
  const keptLines = judged.filter(({ outcome }) => outcome === 'kept').map(({ line }) => line);
  return {
    deleted: objects('deleted'),
    kept: objects('kept'),
    needed: objects('needed'),
    unmanaged: objects('unmanaged'),
    record: [...wanted, ...keptLines],
    isDue: stale.length > keptLines.length,
  };
}

/** Whether an object belongs to the cluster itself, or would take along one of these when it is deleted. */
function neededBy({ objects, entries }: Manifests): (object: ManifestObject) => boolean {
  const namespaces = new Set([...SYSTEM_NAMESPACES, ...objects.map(({ namespace }) => namespace)]);
  // The name of a definition does not tell its kind: it may be any of the group that the files do not define.
  const defined = new Set(
    entries
      .filter(({ object }) => object.kind === 'CustomResourceDefinition')
      .map(contentOf)
      .map((object) => [valueAt(object, ['spec', 'names', 'kind']), valueAt(object, ['spec', 'group'])].join('.').toLowerCase()),
  );
  const groups = new Set(objects.filter((object) => !defined.has(kindOf(object))).map(({ apiVersion }) => groupOf(apiVersion)));
  return ({ name, ...type }) =>
    kindOf(type) === 'namespace.' ? namespaces.has(name) : kindOf(type) === CRD && groups.has(groupDefinedBy(name));
}

/** What others live in goes last. */
function rank({ kind }: ManifestObject): number {
  return ['Namespace', 'CustomResourceDefinition'].indexOf(kind);
}

/** The name of a CustomResourceDefinition is PLURAL.GROUP. */
const groupDefinedBy = (name: string): string => name.slice(name.indexOf('.') + 1);

/** Custom resources that go with a definition of their group, and so most times with their operator: only that takes its finalizers off them. */
export function beforeOperators(left: readonly ManifestObject[]): ManifestObject[] {
  const groups = new Set(left.flatMap((object) => (kindOf(object) === CRD ? groupDefinedBy(object.name) : [])));
  return left.filter(({ apiVersion }) => groups.has(groupOf(apiVersion)));
}
