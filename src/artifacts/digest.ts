import { sha256Of } from '../base/digest.ts';
import type { ContentDigest } from './types.ts';

/** The text of an artifact's SHA256SUMS file: `<hex>  <name>\n` per file, sorted by name; `sha256sum -c` reads it. */
export function sumsText(files: Readonly<Record<string, string>>): string {
  return Object.entries(files)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, sha256]) => `${sha256}  ${name}\n`)
    .join('');
}

/** The digest that identifies an artifact on a host, regardless of the archive it came in. */
export function contentDigest(files: Readonly<Record<string, string>>): ContentDigest {
  return sha256Of(sumsText(files));
}
