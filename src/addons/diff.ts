import { structuredPatch } from 'diff';
import { stringify } from 'yaml';
import { count } from '../base/words.ts';
import { kindOf, nameOf, type WrittenObject } from '../config/manifests.ts';
import { FIELD_DIGESTS } from './field-digests.ts';
import { refOf } from './object-set.ts';
import { withoutServerFields } from './previous.ts';

/** An object before and after a change. */
export interface Revision {
  /** Undefined: it is created. */
  before: WrittenObject | undefined;
  after: WrittenObject;
}

const MAX_OBJECTS = 200;
const MAX_LINES = 200;
/** Bounds the time of the comparison, which is quadratic in the number of changed lines. */
const MAX_EDITS = 2000;

/** A unified diff for each changed object, and one line for each new one. The values of Secrets are masked. */
export function diffOf(revisions: readonly Revision[]): string {
  const shown: string[] = [];
  for (const [index, revision] of revisions.entries()) {
    if (shown.length === MAX_OBJECTS) return [...shown, `... and up to ${count(revisions.length - index, 'more object')}`].join('\n');
    const text = objectDiff(revision);
    if (text !== undefined) shown.push(text);
  }
  return shown.join('\n');
}

function objectDiff({ before, after }: Revision): string | undefined {
  const name = nameOf(refOf(after));
  if (before === undefined) return `+ ${name}`;
  const [old, next] = kindOf(after) === 'secret.' ? masked(before, after) : [before, after];
  const patch = structuredPatch('', '', textOf(old), textOf(next), '', '', { context: 2, maxEditLength: MAX_EDITS });
  if (patch === undefined) return `${name}\n... too many changes to show`;
  const lines = patch.hunks.flatMap((hunk) => ['@@', ...hunk.lines]);
  const more = lines.length > MAX_LINES ? [`... and ${count(lines.length - MAX_LINES, 'more line')}`] : [];
  return lines.length === 0 ? undefined : [name, ...lines.slice(0, MAX_LINES), ...more].join('\n');
}

type Mapping = Readonly<Record<string, unknown>>;

function textOf(object: WrittenObject): string {
  const { apiVersion: _, kind: __, metadata, ...content } = withoutServerFields(object);
  const { name: ___, namespace: ____, annotations, ...rest } = metadata as typeof metadata & { annotations?: Mapping | null };
  const { [FIELD_DIGESTS]: _____, ...others } = annotations ?? {};
  const shown = { metadata: { ...rest, ...(Object.keys(others).length === 0 ? {} : { annotations: others }) }, ...content };
  return stringify(shown, { sortMapEntries: true, lineWidth: 0, aliasDuplicateObjects: false });
}

/** Annotations are masked too: kubectl copies the whole Secret into one. */
function masked(before: WrittenObject, after: WrittenObject): [WrittenObject, WrittenObject] {
  const maskIn = (own: object, other: object, field: string): Mapping => {
    const [values, others] = [own, other].map((parent) => ((parent as Mapping)[field] ?? {}) as Mapping) as [Mapping, Mapping];
    const isNew = (key: string): boolean => (own === after || own === after.metadata) && key in others && others[key] !== values[key];
    const keys = Object.keys(values);
    return keys.length === 0
      ? {}
      : { [field]: Object.fromEntries(keys.map((key) => [key, isNew(key) ? '(hidden, changed)' : '(hidden)'])) };
  };
  const mask = (own: WrittenObject, other: WrittenObject): WrittenObject => ({
    ...own,
    metadata: { ...own.metadata, ...maskIn(own.metadata, other.metadata, 'annotations') },
    ...maskIn(own, other, 'data'),
    ...maskIn(own, other, 'stringData'),
  });
  return [mask(before, after), mask(after, before)];
}
