import { sha256Of } from '../base/digest.ts';
import { contentOf, type ManifestEntry } from '../config/manifests.ts';
import { partsOf } from './ownership.ts';

/**
 * Server-side apply records who owns a field, but not the value that Slipway last sent for it. To tell whether the files changed a field that a controller
 * has overwritten since, each object carries an annotation with a short digest of the whole object, followed by one for each of its fields.
 */

export const FIELD_DIGESTS = 'slipway.dev/field-digests';
const DIGEST_LENGTH = 6;

/** Bounds the annotation at 6 KiB. A field without a digest counts as changed when every recorded field around it has changed. */
const MAX_FIELDS = 1000;

export interface Field {
  path: readonly string[];
  value: unknown;
}

const short = (text: string): string => Buffer.from(sha256Of(text), 'hex').toString('base64url').slice(0, DIGEST_LENGTH);

export const fieldDigest = ({ path, value }: Field): string => short(JSON.stringify([path, value]));

export const isCurrent = (annotation: string, { json }: ManifestEntry): boolean => annotation.startsWith(short(json));

/** Breadth first, so that a large schema or table does not displace the fields beside it. */
export function annotationFor(entry: ManifestEntry): string {
  const fields: Field[] = [{ path: [], value: contentOf(entry) }];
  for (const { path, value } of fields) {
    if (fields.length > MAX_FIELDS) break;
    for (const [{ key }, inner] of partsOf(value).slice(0, MAX_FIELDS + 1 - fields.length))
      fields.push({ path: [...path, key], value: inner });
  }
  return short(entry.json) + fields.slice(1).map(fieldDigest).join('');
}

export const digestsIn = (annotation: string): ReadonlySet<string> => new Set(annotation.match(new RegExp(`.{${DIGEST_LENGTH}}`, 'g')));
