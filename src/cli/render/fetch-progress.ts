import { progressText } from '../../artifacts/progress-text.ts';
import type { ArtifactProgress } from '../../artifacts/source.ts';
import type { OnWarning } from '../../artifacts/sources.ts';
import type { Io } from '../io.ts';
import { emptyLine, screen } from '../writer.ts';

export interface FetchProgress {
  onProgress(event: ArtifactProgress): void;
  /** Shows progress that is not about an artifact: `writing prod.bundle: 12.4 of 412.0 MB`. */
  say(text: string): void;
  /** Clears the progress line. */
  end(): void;
}

const REDRAW_MS = 100;
/** Often enough to show progress, and rarely enough for a log. */
const LINE_MS = 5_000;

/** Shows download progress: one redrawn line in a terminal, otherwise a few lines for each artifact. */
export function fetchProgress({ stderr, animated }: Pick<Io, 'stderr' | 'animated'>): FetchProgress {
  const active = new Map<string, string>();
  const written = new Map<string, number>();
  let drawn = 0;
  const redraw = (text: string): void => {
    if (performance.now() - drawn < REDRAW_MS) return;
    drawn = performance.now();
    const width = screen(stderr).columns || 80;
    stderr.write(`${emptyLine}${text.slice(0, width - 1)}`);
  };
  const show = (key: string, text: string, always: boolean): void => {
    if (animated) return redraw([...active.values()].join(', ') || text);
    const now = performance.now();
    if (!always && now - (written.get(key) ?? -LINE_MS) < LINE_MS) return;
    written.set(key, now);
    stderr.write(`${text}\n`);
  };
  return {
    onProgress(event) {
      const { name, version, arch } = event.artifact;
      const key = `${name} ${version} ${arch}`;
      const text = progressText(event);
      if (event.state === 'finished') active.delete(key);
      else active.set(key, text);
      // Details about a finished artifact stay on the screen.
      if (event.state === 'finished' && event.detail && animated) stderr.write(`${emptyLine}${text}\n`);
      // Without a terminal the start is not printed, so a quick download gets only its final line.
      if (event.state !== 'started' || animated) show(key, text, event.state === 'finished');
    },
    say: (text) => show('', text, false),
    end() {
      if (animated) stderr.write(emptyLine);
    },
  };
}

/** Prints a source's warning, clearing the progress line first. */
export function fetchWarning({ stderr, animated }: Pick<Io, 'stderr' | 'animated'>): OnWarning {
  return ({ message, hint }) => void stderr.write(`${animated ? emptyLine : ''}warning: ${message} (${hint})\n`);
}
