import { API_VERSION } from '../../base/api-version.ts';
import { SlipwayError } from '../../base/errors.ts';
import { packageText } from '../../base/package-root.ts';
import { didYouMean } from '../../config/suggest.ts';
import type { Document } from './documents.ts';

export type CodeHelp = Extract<Document, { kind: 'ErrorCode' }>;

/** The first cell of a code's row in docs/errors.md: the code is its anchor. */
export const codeCell = (code: string): string => `<a id="${code}"></a>\`${code}\``;

/** The other cells of those rows, by code. */
export const rowsIn = (page: string): Map<string, string[]> =>
  new Map([...page.matchAll(/^\| <a id="([A-Z_]+)"><\/a>`\1` \| (.*) \|$/gm)].map(([, code, cells]) => [code!, cells!.split(' | ')]));

/** Looks up a code in docs/errors.md. Throws ERROR_UNKNOWN (usage). */
export function explainCode(code: string): CodeHelp {
  const rows = rowsIn(packageText('docs/errors.md'));
  const row = rows.get(code);
  if (row === undefined) {
    const guess = didYouMean(code, [...rows.keys()]);
    throw new SlipwayError(`there is no error ${code}`, {
      code: 'ERROR_UNKNOWN',
      category: 'usage',
      hint: guess === undefined ? 'codes appear in brackets at the end of the first line of an error' : `did you mean ${guess}?`,
    });
  }
  const text = (cell: string | undefined): string | undefined => cell?.replaceAll(/\[([^[\]]*)\]\([^()]*\)/g, '$1').replaceAll('`', '');
  // The row of a check has only its title. The finding and the fix are in the error itself.
  const [exit, means, next] = row.length === 1 ? [undefined, ...row] : row;
  return { apiVersion: API_VERSION, kind: 'ErrorCode', code, exit, means: text(means)!, next: text(next) };
}
