import * as z from 'zod';
import { parseJson } from '../base/json.ts';
import { andMore, list } from '../base/words.ts';
import { nameOf, type ManifestObject, type WrittenObject } from '../config/manifests.ts';
import type { LiveObject, OwnedFields, Owner } from '../kube/batches.ts';
import { ownersOf } from './live.ts';
import { refOf } from './object-set.ts';

/** Fields of an applied object that another field manager has changed. */
export interface Edit {
  object: ManifestObject;
  /** `data.Corefile` */
  fields: readonly string[];
  /** Empty if the fields were removed. */
  managers: readonly string[];
}

/**
 * Compares the owners of fields, not their values: defaults and normalized values are no edits, and a field changes its owner when it gets another value.
 * `unchanged`: this very object was applied, so a field without an owner was removed. Otherwise it may be new.
 */
export function editOf(object: WrittenObject, live: LiveObject, { unchanged }: { unchanged: boolean }): Edit | undefined {
  const owners = ownersOf(live);
  const [ours, others] = [owners.filter(isOurs), owners.filter((owner) => !isOurs(owner))];
  if (owners.length === 0) return undefined;
  const { apiVersion: _, kind: __, metadata, ...rest } = object;
  const { name: ___, namespace: ____, ...labels } = metadata;
  const lost = leavesOf({ metadata: labels, ...rest }).flatMap((leaf) => {
    if (ours.some((owner) => has(owner.fieldsV1, leaf))) return [];
    const setters = others.filter((owner) => has(owner.fieldsV1, leaf));
    if (setters.length === 0 ? !unchanged : setters.every(isAutoscaler)) return [];
    return [{ leaf, managers: setters.map(({ manager }) => manager) }];
  });
  if (lost.length === 0) return undefined;
  return {
    object: refOf(live),
    fields: [...new Set(lost.map(({ leaf }) => leaf.map(({ key }) => key).join('.')))],
    managers: [...new Set(lost.flatMap(({ managers }) => managers))],
  };
}

const NAMED_EDITS = 10;

/** `data.Corefile of ConfigMap kube-system/coredns` */
export const editText = (edits: readonly Edit[]): string =>
  andMore(
    edits.map(({ object, fields }) => `${list(fields)} of ${nameOf(object)}`),
    NAMED_EDITS,
  );

/** `changed by kubectl-edit` */
export function changedBy(edits: readonly Edit[]): string {
  const managers = [...new Set(edits.flatMap((edit) => edit.managers))];
  return managers.length === 0 ? 'changed since it was applied' : `changed by ${list(managers)}`;
}

export const isOurs = ({ manager }: Owner): boolean => manager.startsWith('slipway-');
/** An autoscaler may set the number of replicas. A person who sets it uses kubectl. */
const isAutoscaler = ({ manager, subresource }: Owner): boolean => subresource === 'scale' && !manager.startsWith('kubectl');

/** A part of a path: a key, or an entry of a list. */
export interface Part {
  key: string;
  entry?: unknown;
}

/** The entries of a list or the fields of a mapping. */
export const partsOf = (value: unknown): [Part, unknown][] =>
  Array.isArray(value)
    ? value.map((entry: unknown, i) => [{ key: entryName(entry) ?? String(i), entry }, entry])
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

const entryName = (entry: unknown): string | undefined =>
  typeof entry === 'object' && entry !== null && 'name' in entry ? String(entry.name) : undefined;

/** Whether the fields include the leaf, or one of its parents as a whole. */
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

/** Entries of lists are identified by some of their fields (`k:{"name":"dns"}`) or by their value (`v:"x"`). */
function isEntry(key: string, entry: unknown): boolean {
  if (key.startsWith('v:')) return key.slice(2) === JSON.stringify(entry);
  if (!key.startsWith('k:')) return false;
  const known = parseJson(key.slice(2), entryKey);
  return (
    known !== undefined &&
    Object.entries(known).every(([name, value]) => ((entry as Record<string, unknown> | null)?.[name] ?? value) === value)
  );
}
