import { parseAllDocuments } from 'yaml';
import { SlipwayError } from '../../base/errors.ts';
import { createRedactor, mapTexts } from '../../base/redact.ts';

/** The values of a release. They may hold secrets. */
export interface Values {
  /** A YAML stream for `helm --values`, in which later documents override earlier ones. */
  text: string;
  /** The user's documents, parsed. */
  documents: readonly unknown[];
  /** The first document for a chart from the catalog. It holds no secrets. */
  defaults?: object;
}

/** The text of the file stays as it is, because only Helm's own parser knows what each scalar means to it. Throws CHART_INVALID (usage). */
export function valuesOf(inline: object, file?: { path: string; text: string }): Values {
  const documents = file ? documentsIn(file) : [];
  return { text: `${file?.text.replace(/\n?$/, '\n---\n') ?? ''}${JSON.stringify(inline)}\n`, documents: [...documents, inline] };
}

export const withDefaults = (defaults: object, { text, documents }: Values): Values => ({
  text: `${JSON.stringify(defaults)}\n---\n${text}`,
  documents,
  defaults,
});

function documentsIn({ path, text }: { path: string; text: string }): unknown[] {
  const invalid = (why: string, offset: number): SlipwayError =>
    new SlipwayError(`the values file is invalid: ${why}`, {
      code: 'CHART_INVALID',
      category: 'usage',
      where: { file: path, line: text.slice(0, offset).split('\n').length },
      hint: 'It must be a YAML mapping, like the chart’s values.yaml.',
    });
  return parseAllDocuments(text, { version: '1.1', uniqueKeys: false, prettyErrors: false, logLevel: 'silent' }).flatMap((document) => {
    const [error] = document.errors;
    // The parser's message may quote the file.
    if (error) throw invalid(`YAML syntax error (${error.code})`, error.pos[0]);
    let value: unknown;
    try {
      value = document.toJS({ maxAliasCount: 10_000 });
    } catch {
      throw invalid('it has an unknown alias, or too many aliases', document.range[0]);
    }
    if (typeof value !== 'object' || Array.isArray(value)) throw invalid('it is not a mapping', document.range[0]);
    return value === null ? [] : [value];
  });
}

/** Equal for values that differ only in comments, layout or the order of keys. */
export function canonical({ defaults, documents }: Values): string {
  const sorted = (_: string, value: unknown): unknown =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return JSON.stringify(defaults ? [defaults, ...documents] : documents, sorted);
}

/** The end of Helm's error output, without the strings among the values: Helm and the API server quote what they reject. */
export function evidenceOf(stderr: string, values?: Values): string {
  const redactor = createRedactor();
  mapTexts(values?.documents, (text) => {
    redactor.add(text);
    return text;
  });
  return redactor.redact(stderr.trim()).slice(-4000);
}
