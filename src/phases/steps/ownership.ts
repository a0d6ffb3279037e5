import * as z from 'zod';
import { groupBy } from '../../base/group.ts';
import { parseJson } from '../../base/json.ts';
import { once } from '../../base/once.ts';
import { list } from '../../base/words.ts';
import type { WrittenObject } from '../../config/manifests.ts';
import type { AppliedObjects, OwnedFields, Owner } from '../../view/objects.ts';

/** What somebody changed of an object that we have applied. */
export interface Edit {
  kind: string;
  /** `kube-system/coredns` */
  name: string;
  /** `data.Corefile` */
  fields: readonly string[];
  /** What the API server calls those who did; empty: they took the fields away. */
  managers: readonly string[];
}

interface Applied {
  objects: readonly WrittenObject[];
  /** The cluster has applied these very objects: a field that nobody has now was taken away. Otherwise it may be one that is new. */
  unchanged: boolean;
}

/**
 * Compares who owns the fields, not their values: what the API server fills in, counts or writes differently is never ours, and a field stops being ours
 * when somebody gives it another value.
 */
export function editsOf({ owners }: Pick<AppliedObjects, 'owners'>, { objects, unchanged }: Applied): Edit[] {
  return objects.flatMap((object): Edit[] => {
    const own = ownersOf(owners, { ...object.metadata, kind: object.kind });
    const [ours, others] = [own.filter(isOurs), own.filter((owner) => !isOurs(owner))];
    if (own.length === 0) return [];
    const { apiVersion: _, kind, metadata, ...rest } = object as WrittenObject & { apiVersion: string };
    const { name: __, namespace: ___, ...labels } = metadata;
    const lost = leavesOf({ metadata: labels, ...rest }).flatMap((leaf) => {
      if (ours.some((owner) => has(owner.fields, leaf))) return [];
      const setters = others.filter((owner) => has(owner.fields, leaf));
      if (setters.length === 0 ? !unchanged : setters.every(isAutoscaler)) return [];
      return [{ leaf, managers: setters.map(({ manager }) => manager) }];
    });
    if (lost.length === 0) return [];
    return [
      {
        kind,
        name: `${metadata.namespace === undefined ? '' : `${metadata.namespace}/`}${metadata.name}`,
        fields: [...new Set(lost.map(({ leaf }) => leaf.map(({ key }) => key).join('.')))],
        managers: [...new Set(lost.flatMap(({ managers }) => managers))],
      },
    ];
  });
}

const byObject = once((owners: readonly Owner[]) => groupBy(owners, ({ object }) => sameKey(object)));

/** The field managers of one object. */
export const ownersOf = (
  owners: readonly Owner[],
  { kind, namespace = '', name }: { kind: string; namespace?: string; name: string },
): readonly Owner[] => byObject(owners).get(sameKey(`${kind}/${namespace}/${name}`)) ?? [];

/** `data.Corefile of ConfigMap kube-system/coredns` */
export const editText = (edits: readonly Edit[]): string =>
  edits.map(({ kind, name, fields: changed }) => `${list(changed)} of ${kind} ${name}`).join('; ');

/** `changed by kubectl-edit` */
export function changedBy(edits: readonly Edit[]): string {
  const managers = [...new Set(edits.flatMap((edit) => edit.managers))];
  return managers.length === 0 ? 'changed since it was applied' : `changed by ${list(managers)}`;
}

export const isOurs = ({ manager }: Owner): boolean => manager.startsWith('slipway-');
/** The number of pods is for whoever counts them; a person who sets it uses kubectl. */
const isAutoscaler = ({ manager, subresource }: Owner): boolean => subresource === 'scale' && !manager.startsWith('kubectl');

/** A manifest may leave the namespace default out. */
const sameKey = (key: string): string => key.replace('/default/', '//');

/** A part of a path: a key, or an entry of a list. */
export interface Part {
  key: string;
  entry?: unknown;
}

/** The entries of a list or the fields of a mapping. */
export const partsOf = (value: unknown): [Part, unknown][] =>
  Array.isArray(value)
    ? value.map((entry: unknown, i) => [{ key: nameOf(entry) ?? String(i), entry }, entry])
    : typeof value === 'object' && value !== null
      ? Object.entries(value).map(([key, inner]) => [{ key }, inner])
      : [];

function leavesOf(value: unknown, path: readonly Part[] = []): (readonly Part[])[] {
  const inside = partsOf(value);
  return inside.length === 0
    ? path.length === 0 || value === null
      ? []
      : [path]
    : inside.flatMap(([part, inner]) => leavesOf(inner, [...path, part]));
}

const nameOf = (entry: unknown): string | undefined =>
  typeof entry === 'object' && entry !== null && 'name' in entry ? String(entry.name) : undefined;

/** Whether the leaf, or something that it is in and that is owned as a whole, is among the fields. */
function has(owned: OwnedFields, [part, ...rest]: readonly Part[]): boolean {
  if (part === undefined || Object.keys(owned).length === 0) return true;
  const inner = ownedAt(owned, part);
  return inner !== undefined && has(inner, rest);
}

const keyFor = (owned: OwnedFields, part: Part): string | undefined =>
  'entry' in part ? Object.keys(owned).find((each) => isEntry(each, part.entry)) : `f:${part.key}`;

/** What a manager owns at and below this part. Empty: the part as a whole. Undefined: nothing. */
export function ownedAt(owned: OwnedFields, part: Part): OwnedFields | undefined {
  const key = keyFor(owned, part);
  return key === undefined ? undefined : owned[key];
}

/** The names of the fields by which the API server identifies an entry of a list. */
export function mergeKeysOf(owned: OwnedFields, part: Part): string[] {
  const key = keyFor(owned, part);
  return key?.startsWith('k:') ? Object.keys(parseJson(key.slice(2), entryKey) ?? {}) : [];
}

const entryKey = z.record(z.string(), z.unknown());

/** Entries of lists are known by some of their fields (`k:{"name":"dns"}`) or by themselves (`v:"x"`). */
function isEntry(key: string, entry: unknown): boolean {
  if (key.startsWith('v:')) return key.slice(2) === JSON.stringify(entry);
  if (!key.startsWith('k:')) return false;
  const known = parseJson(key.slice(2), entryKey);
  return (
    known !== undefined &&
    Object.entries(known).every(([name, value]) => ((entry as Record<string, unknown> | null)?.[name] ?? value) === value)
  );
}
