import { StringDecoder } from 'node:string_decoder';

export type OutputLimit = Readonly<Record<'bytes' | 'lines', number>>;

/** The limit on a script's standard output and standard error together. Output piped to a caller's stream does not count. */
export const outputLimit: OutputLimit = { bytes: 8 << 20, lines: 100_000 };

export interface OutputBudget {
  limit: OutputLimit;
  /** Whether the chunk is within the limit. After the first chunk that is not, none is. */
  allows(chunk: Buffer): boolean;
}

export function outputBudget(limit = outputLimit): OutputBudget {
  let left = limit;
  return {
    limit,
    allows(chunk) {
      left = { bytes: left.bytes - chunk.length, lines: left.lines - countLines(chunk) };
      return left.bytes >= 0 && left.lines >= 0;
    },
  };
}

function countLines(chunk: Buffer): number {
  let count = 0;
  for (let at = chunk.indexOf(10); at !== -1; at = chunk.indexOf(10, at + 1)) count++;
  return count;
}

export interface TextCollector {
  /** Returns the decoded text of the chunk. Characters split across chunks are kept whole. */
  push(chunk: Buffer): string;
  flush(): string;
  end(): string;
}

export function textCollector(): TextCollector {
  const decoder = new StringDecoder('utf8');
  const parts: string[] = [];
  const keep = (part: string): string => {
    parts.push(part);
    return part;
  };
  return { push: (chunk) => keep(decoder.write(chunk)), flush: () => keep(decoder.end()), end: () => parts.join('') + decoder.end() };
}

/** Calls `onLine` with each line, without its newline. Takes linear time, however long the lines are. */
export function lineSplitter(onLine: (line: string) => void): { push(part: string): void; end(): void } {
  let begun: string[] = [];
  const finish = (): void => {
    const line = begun.join('');
    begun = [];
    onLine(line);
  };
  return {
    push(part) {
      const [first, ...others] = part.split('\n');
      begun.push(first!);
      for (const line of others) {
        finish();
        begun.push(line);
      }
    },
    end() {
      if (begun.some((part) => part !== '')) finish();
    },
  };
}

/** Keeps the tail of an unbounded text: at least the last `length` characters. */
export function tailOf(length: number): { push(text: string): void; text(): string } {
  let kept = '';
  return {
    push(text) {
      kept += text;
      // Trim rarely, so that each character is copied a few times instead of once per chunk.
      if (kept.length > 2 * length) kept = kept.slice(-length);
    },
    text: () => kept,
  };
}
