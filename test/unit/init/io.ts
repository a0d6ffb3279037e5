import { Readable, Writable } from 'node:stream';
import { type Back, type Choice, type Prompter } from '../../../src/cli/ask/prompter.ts';
import type { Io } from '../../../src/cli/io.ts';
import { guarded } from '../../../src/cli/writer.ts';

/** A sink that keeps what was written. */
function sink(): Writable & { text(): string } {
  const parts: string[] = [];
  const stream = new Writable({
    write(chunk: Buffer, _encoding, done) {
      parts.push(chunk.toString());
      done();
    },
  });
  return Object.assign(stream, { text: () => parts.join('') });
}

export interface FakeIo extends Io {
  out(): string;
  err(): string;
  interrupt(): void;
}

export function fakeIo({ interactive, env = {} }: { interactive: boolean; env?: Record<string, string> }): FakeIo {
  const [out, err] = [sink(), sink()];
  const listeners = new Set<() => void>();
  return {
    stdout: guarded(out),
    stderr: guarded(err),
    stdin: Readable.from([]),
    env,
    secrets: {},
    interactive,
    animated: false,
    color: { stderr: false, stdout: false },
    onInterrupt(callback) {
      listeners.add(callback);
      return () => listeners.delete(callback);
    },
    out: () => out.text(),
    err: () => err.text(),
    interrupt: () => listeners.forEach((callback) => callback()),
  };
}

type Answer = string | boolean | readonly string[] | Back | (() => never);

/** A person's answers by the beginning of the question; a list is used up one after the other, and what is not listed takes the default. */
export type Answers = Record<string, readonly Answer[]>;

/** Answers like a person at the terminal: refuses what `check` refuses, and choices that are not there. Every answer must be asked for. */
export function prompter(answers: Answers): Prompter & { asked: string[]; offered: Map<string, readonly Choice[]>; unused(): string[] } {
  const left = new Map(Object.entries(answers).map(([question, list]) => [question, [...list]]));
  const asked: string[] = [];
  const offered = new Map<string, readonly Choice[]>();
  const answer = <T>(message: string, fallback: T | undefined): T | Back => {
    asked.push(message);
    const key = [...left.keys()].find((start) => message.startsWith(start) && left.get(start)!.length > 0);
    if (key === undefined) {
      if (fallback === undefined) throw new Error(`nobody answers: ${message}`);
      return fallback;
    }
    const given = left.get(key)!.shift()!;
    return typeof given === 'function' ? given() : (given as T);
  };
  const among = (choices: readonly Choice[], value: string): string => {
    if (!choices.some((choice) => choice.value === value))
      throw new Error(`${value} is not among ${choices.map((choice) => choice.value).join(', ')}`);
    return value;
  };
  return {
    asked,
    offered,
    unused: () => [...left].filter(([, list]) => list.length > 0).map(([question]) => question),
    async text({ message, default: fallback, value, check, typing, pasted }) {
      for (;;) {
        // Enter alone is an answer where an empty text is accepted.
        const given = answer(message, value ?? fallback ?? (check !== undefined && check('') === undefined ? '' : undefined));
        // Only what is pasted has ends of lines in it.
        const text = typeof given === 'string' && given.includes('\r') ? pasted!(given) : given;
        if (typeof text === 'symbol') {
          // Somebody who goes back may have begun to type.
          typing?.('10.9.9.9 ');
          return text;
        }
        typing?.(`${text} `);
        const problem = check?.(text);
        if (problem === undefined) return text;
        asked.push(`  refused: ${problem}`);
      }
    },
    async choose({ message, choices, default: fallback }) {
      offered.set(message, choices);
      const value = answer(message, fallback ?? choices[0]!.value);
      return typeof value === 'symbol' ? value : among(choices, value);
    },
    async pick({ message, choices, check }) {
      offered.set(message, choices);
      const picked = answer(
        message,
        choices.filter(({ checked }) => checked === true).map(({ value }) => value),
      );
      if (typeof picked === 'symbol') return picked;
      const problem = check?.(picked);
      if (problem !== undefined) throw new Error(problem);
      return picked.map((value) => among(choices, value));
    },
    async confirm({ message, default: fallback }) {
      return answer(message, fallback);
    },
    async wait({ until }) {
      await until;
      return undefined;
    },
  };
}
