import type { Writable } from 'node:stream';
import { own, screen, widthOf } from '../writer.ts';

/** The last lines of a terminal, redrawn in place. The cursor stays below them and is never hidden, so an exit need not restore it. */
export interface Place {
  size(): { columns: number; rows: number };
  draw(lines: readonly string[]): void;
  /** Writes permanent text above the redrawn lines. */
  say(text: string): void;
  /** Leaves the drawn lines on the screen. Later output goes below them. */
  leave(): void;
}

const start = own('\r');
/**
 * Clears line by line. tmux copies a fully cleared screen to its history, and treats a merely overwritten line as wrapping into the next
 * one.
 */
const clear = own('\u001b[2K');
const up = own('\u001b[1A');
/** Disables auto-wrap, so that a line that is wider than expected is truncated and does not shift the others. */
const cutLines = own('\u001b[?7l');
const breakLines = own('\u001b[?7h');

export function redrawAreaOn(out: Writable): Place {
  const terminal = screen(out);
  const columns = (): number => terminal.columns || 80;
  let drawn: readonly string[] = [];
  /** Erases the drawn lines, allowing for those that wrapped because the terminal became narrower. */
  const takeAway = (): string => {
    const lines = drawn.reduce((sum, line) => sum + Math.max(1, Math.ceil(widthOf(line) / columns())), 0);
    return `${start}${clear}${`${up}${clear}`.repeat(Math.min(lines, terminal.rows || 24))}`;
  };
  const put = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');
  return {
    // Leave the last column empty: some terminals wrap a line that fills it.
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
