import { styleText } from 'node:util';
import { own, widthOf } from './writer.ts';

type Format = Parameters<typeof styleText>[0];

/** Styles text, or returns it unchanged if color is disabled for the stream. */
export type Paint = (format: Format, text: string) => string;

export function painter(color: boolean): Paint {
  return (format, text) => {
    if (!color) return text;
    const [begin = '', end = ''] = styleText(format, '\0', { validateStream: false }).split('\0');
    return `${own(begin)}${text}${own(end)}`;
  };
}

/** The fixed-width status label before the title of a check. */
export const checkMarks = { pass: 'ok  ', warn: 'warn', fail: 'FAIL', untried: '-   ' } as const;

/**
 * Aligns cells in columns, without padding the last. If the table is too wide, each row becomes its first cell followed by a line for each
 * other cell with its heading.
 */
export function table(texts: readonly (readonly string[])[], columns = Infinity): string {
  const rows = texts.map((row) => row.map((cell) => cell.replaceAll('\n', ' ')));
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => widthOf(row[column] ?? ''))));
  const width = widths.reduce((sum, each) => sum + each + GAP, -GAP);
  if (width > columns) return listOf(rows);
  return rows
    .map((row) =>
      row
        .map((cell, i) => (i === row.length - 1 ? cell : cell + ' '.repeat(widths[i]! + GAP - widthOf(cell))))
        .join('')
        .trimEnd(),
    )
    .join('\n');
}

const GAP = 2;

function listOf([titles = [], ...rows]: readonly (readonly string[])[]): string {
  const width = Math.max(...titles.map(widthOf));
  return rows
    .map(([name = '', ...cells]) =>
      [
        name,
        ...cells.map((cell, i) => `  ${titles[i + 1]!.toLowerCase()}${' '.repeat(width + GAP - widthOf(titles[i + 1]!))}${cell}`),
      ].join('\n'),
    )
    .join('\n');
}

/** Collapses whitespace and truncates text to one line. Call it before adding color, or the reset sequence may be cut off. */
export function cut(text: string, columns: number): string {
  const line = text.replaceAll(/\s+/g, ' ').trim();
  return line.length <= columns ? line : columns < 2 ? '' : `${line.slice(0, columns - 1).trimEnd()}…`;
}

/** Like `cut`, but keeps the spaces that align columns. */
export function clipped(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, width - 1)}…`;
}

/** An approximate duration: `a few seconds`, `about 40 s`, `about 3 min`. */
export function roughly(ms: number): string {
  if (ms < 7_500) return 'a few seconds';
  return ms < 57_500 ? `about ${Math.round(ms / 5_000) * 5} s` : `about ${Math.max(1, Math.round(ms / 60_000))} min`;
}

export function seconds(ms: number): string {
  if (ms < 59_950) return `${(ms / 1000).toFixed(1)} s`;
  const whole = Math.round(ms / 1000);
  return `${Math.floor(whole / 60)} min ${whole % 60} s`;
}
