import type { Writable } from 'node:stream';
import { own, screen, widthOf } from '../writer.ts';

/** The last lines of a terminal, redrawn in place. The cursor stays below them and is never hidden, so an exit need not restore it. */
export interface Place {
  size(): { columns: number; rows: number };
  draw(lines: readonly string[]): void;
  /** Writes text that stays, above the lines. */
  say(text: string): void;
  /** What is drawn stays; whatever comes next is below it. */
  leave(): void;
}

const start = own('\r');
/** Line by line: tmux keeps a screen that is cleared as a whole in its history, and a line that was only written over as the beginning of the next one. */
const clear = own('\u001b[2K');
const up = own('\u001b[1A');
/** A line that is longer than it was taken for is cut, and moves nothing. */
const cutLines = own('\u001b[?7l');
const breakLines = own('\u001b[?7h');

export function placeOn(out: Writable): Place {
  const terminal = screen(out);
  const columns = (): number => terminal.columns || 80;
  let drawn: readonly string[] = [];
  /** Takes away what is drawn. Terminals that have become narrower have broken its lines. */
  const takeAway = (): string => {
    const lines = drawn.reduce((sum, line) => sum + Math.max(1, Math.ceil(widthOf(line) / columns())), 0);
    return `${start}${clear}${`${up}${clear}`.repeat(Math.min(lines, terminal.rows || 24))}`;
  };
  const put = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');
  return {
    // The last column stays free: some terminals break a line that fills it.
    size: () => ({ columns: columns() - 1, rows: Math.max(1, (terminal.rows || 24) - 1) }),
    draw(lines) {
      if (put(lines) === put(drawn)) return;
      out.write(`${takeAway()}${cutLines}${put(lines)}${breakLines}`);
      drawn = lines;
    },
    say(text) {
      out.write(`${takeAway()}${text}${cutLines}${put(drawn)}${breakLines}`);
    },
    leave: () => void (drawn = []),
  };
}
