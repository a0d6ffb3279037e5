import {
  createPrompt,
  isDownKey,
  isEnterKey,
  isSpaceKey,
  isTabKey,
  isUpKey,
  useEffect,
  useKeypress,
  usePagination,
  useRef,
  useState,
  type KeypressEvent,
} from '@inquirer/core';
import { emitKeypressEvents, type Interface } from 'node:readline';
import { SlipwayError } from '../../base/errors.ts';
import type { Io } from '../io.ts';
import type { Paint } from '../style.ts';
import { clipped } from '../style.ts';
import { screen, shown } from '../writer.ts';

/** Returned when the user wants to go back to the previous question. */
export const back = Symbol('back');
export type Back = typeof back;

export interface TextQuestion {
  message: string;
  /** The value of an empty answer. */
  default?: string | undefined;
  /** Pre-filled text that the user can edit. */
  value?: string | undefined;
  /** Shown below the input line. */
  hint?: string | undefined;
  /** Masks the input with asterisks. */
  secret?: boolean | undefined;
  /** What is wrong with an answer, or undefined. */
  check?(answer: string): string | undefined;
  /** Tab completions for the last word of the input. */
  complete?(word: string): readonly string[];
  /** Converts pasted text to a single line. */
  pasted?(text: string): string;
  /** Called with the current text after every keypress. */
  typing?(text: string): void;
}

export interface Choice {
  value: string;
  name: string;
  /** Shown below while the choice is under the cursor. */
  description?: string | undefined;
  checked?: boolean | undefined;
}

export interface ListQuestion {
  message: string;
  choices: readonly Choice[];
  /** The choice that is selected initially. */
  default?: string | undefined;
}

/** Asks the user questions. Every method returns `back` on Escape, and rejects with ABORTED on Ctrl-C. */
export interface Prompter {
  text(question: TextQuestion): Promise<string | Back>;
  confirm(question: { message: string; default: boolean }): Promise<boolean | Back>;
  choose(question: ListQuestion): Promise<string | Back>;
  pick(question: ListQuestion & { check?(answers: readonly string[]): string | undefined }): Promise<string[] | Back>;
  /** Shows a message until `until` settles. Enter continues without waiting. */
  wait(question: { message: string; until: Promise<unknown> }): Promise<Back | undefined>;
}

/** Status lines below each question that update automatically. */
export interface Live {
  text(room: { columns: number; rows: number }): string;
  onChange(callback: () => void): () => void;
}

interface Frame {
  paint: Paint;
  live: Live;
  room(): { columns: number; rows: number };
}

/** The prompter for an interactive terminal. It draws on stderr. */
export function terminalPrompter(io: Pick<Io, 'stdin' | 'stderr'>, { paint, live }: Pick<Frame, 'paint' | 'live'>): Prompter {
  const input = io.stdin as NodeJS.ReadStream;
  const output = screen(io.stderr);
  const frame: Frame = { paint, live, room: () => ({ columns: output.columns || 80, rows: output.rows || 24 }) };
  // By default readline waits 500 ms for the rest of an escape sequence, which makes the Escape key feel slow.
  emitKeypressEvents(input, { escapeCodeTimeout: 50 } as unknown as Interface);
  const put = async <T>(
    question: { message: string },
    { asked, answer }: { asked: Promise<T | Back>; answer(value: T): string },
  ): Promise<T | Back> => {
    const value = await answered(asked);
    if (value !== back) io.stderr.write(`${paint('green', '✔')} ${question.message} ${paint('cyan', answer(value))}\n`);
    return value;
  };
  const context = { input, output, clearPromptOnDone: true };
  const names = ({ choices }: ListQuestion, values: readonly string[]): string =>
    choices
      .filter(({ value }) => values.includes(value))
      .map(({ name }) => name.replaceAll(/\s+/g, ' '))
      .join(', ');
  return {
    text: (question) =>
      put(question, { asked: textPrompt({ question, frame }, context), answer: (text) => (question.secret ? '***' : text) }),
    async confirm(question) {
      const answer = await put(question, {
        asked: textPrompt(
          {
            question: {
              message: question.message,
              default: question.default ? 'yes' : 'no',
              check: (text) => (/^(?:y|yes|n|no)$/i.test(text) ? undefined : 'yes or no?'),
            },
            frame,
          },
          context,
        ),
        answer: (text) => (/^y/i.test(text) ? 'yes' : 'no'),
      });
      return answer === back ? back : /^y/i.test(answer);
    },
    async choose(question) {
      const answer = await put(question, {
        asked: listPrompt({ question, frame, many: false }, context),
        answer: (values) => names(question, values),
      });
      return answer === back ? back : answer[0]!;
    },
    pick: (question) =>
      put(question, { asked: listPrompt({ question, frame, many: true }, context), answer: (values) => names(question, values) }),
    async wait({ message, until }) {
      const answer = await answered(waitPrompt({ message, until, frame }, context));
      return answer === back ? back : undefined;
    },
  };
}

/** Ctrl-C and a closed input end a question with an ExitPromptError. */
async function answered<T>(answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    throw typeof error === 'object' && error !== null && 'name' in error && error.name === 'ExitPromptError' ? aborted(error) : error;
  }
}

export function aborted(cause?: unknown, hint?: string): SlipwayError {
  return new SlipwayError('nothing was written', { code: 'ABORTED', category: 'aborted', cause, hint });
}

const isEscape = ({ name }: KeypressEvent): boolean => name === 'escape';

/** Bracketed paste mode: the terminal marks pasted text, so its line breaks are not mistaken for Enter. */
const pasteMarks = { on: '\u001b[?2004h', off: '\u001b[?2004l' };

const textPrompt = createPrompt<string | Back, { question: TextQuestion; frame: Frame }>(({ question, frame }, done) => {
  const [value, setValue] = useState('');
  const [note, setNote] = useState('');
  const paste = useRef<string | undefined>(undefined);
  const live = useLive(frame);
  useEffect((rl) => {
    const terminal = screenOf(rl);
    terminal.write(pasteMarks.on);
    if (question.value !== undefined) {
      rl.write(question.value);
      setValue(question.value);
    }
    return () => void terminal.write(pasteMarks.off);
  }, []);
  useKeypress((key, rl) => {
    const change = (text: string, message = ''): void => {
      if (text !== rl.line) {
        rl.clearLine(0);
        rl.write(text);
      }
      setValue(text);
      setNote(message);
      question.typing?.(text);
    };
    if (key.name === 'paste-start') paste.current = '';
    else if (key.name === 'paste-end') {
      const text = paste.current ?? '';
      paste.current = undefined;
      change(`${value}${question.pasted?.(text) ?? text.replaceAll(/\s+/g, ' ').trim()}`);
    } else if (paste.current !== undefined) {
      const { sequence } = key as KeypressEvent & { sequence?: string };
      paste.current += sequence ?? '';
    } else if (isEscape(key)) done(back);
    else if (isEnterKey(key)) {
      const answer = value.trim() === '' && !question.secret ? (question.default ?? '') : question.secret ? value : value.trim();
      const problem = question.check?.(answer);
      if (problem === undefined) done(answer);
      // Enter cleared the line, so restore it.
      else change(value, frame.paint('red', problem));
    } else if (isTabKey(key)) {
      const start = Math.max(...[' ', ',', ';'].map((mark) => value.lastIndexOf(mark))) + 1;
      const [before, word] = [value.slice(0, start), value.slice(start)];
      const found = question.complete?.(word) ?? [];
      const longest = found.reduce((common, one) => common.slice(0, sharedLength(common, one)), found[0] ?? word);
      change(before + longest, found.length > 1 ? frame.paint('dim', found.slice(0, 12).join('  ')) : '');
    } else change(rl.line);
  });
  const { paint } = frame;
  const fallback = question.default === undefined || value !== '' ? '' : `${paint('dim', `(${question.default})`)} `;
  const below = [note, question.hint === undefined ? '' : paint('dim', question.hint), live].filter((text) => text !== '');
  return [
    shown(`${paint('blue', '?')} ${paint('bold', question.message)} ${fallback}${question.secret ? '*'.repeat(value.length) : value}`),
    shown(below.join('\n'), frame.room().columns),
  ];
});

function sharedLength(one: string, other: string): number {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length++;
  return length;
}

interface ListConfig {
  question: ListQuestion & { check?(answers: readonly string[]): string | undefined };
  frame: Frame;
  /** Allows selecting several choices with the space bar. */
  many: boolean;
}

const listPrompt = createPrompt<string[] | Back, ListConfig>(({ question, frame, many }, done) => {
  const { choices } = question;
  const { paint } = frame;
  const [active, setActive] = useState(() =>
    Math.max(
      choices.findIndex(({ value }) => value === question.default),
      0,
    ),
  );
  const [picked, setPicked] = useState<readonly string[]>(() => choices.flatMap(({ value, checked }) => (checked === true ? [value] : [])));
  const [problem, setProblem] = useState('');
  const live = useLive(frame);
  useKeypress((key) => {
    setProblem('');
    if (isEscape(key)) done(back);
    else if (isUpKey(key)) setActive((active + choices.length - 1) % choices.length);
    else if (isDownKey(key)) setActive((active + 1) % choices.length);
    else if (many && isSpaceKey(key)) {
      const { value } = choices[active]!;
      setPicked(choices.flatMap((one) => (picked.includes(one.value) !== (one.value === value) ? [one.value] : [])));
    } else if (isEnterKey(key)) {
      const answers = many ? [...picked] : [choices[active]!.value];
      const wrong = question.check?.(answers);
      if (wrong === undefined) done(answers);
      else setProblem(wrong);
    }
  });
  const { columns, rows } = frame.room();
  const page = usePagination({
    items: choices,
    active,
    pageSize: Math.max(5, Math.min(choices.length, rows - 8)),
    loop: false,
    renderItem: ({ item, isActive }) => {
      const box = many ? (picked.includes(item.value) ? '[x] ' : '[ ] ') : '';
      const line = clipped(`${isActive ? '❯' : ' '} ${box}${item.name}`, columns - 1);
      return shown(isActive ? paint('cyan', line) : line);
    },
  });
  const keys = many ? 'Space: choose   Enter: continue   Esc: back' : 'Enter: choose   Esc: back';
  const below = [
    page,
    ...[
      problem === '' ? '' : paint('red', problem),
      choices[active]?.description === undefined ? '' : paint('dim', choices[active].description),
      paint('dim', keys),
      live,
    ]
      .filter((text) => text !== '')
      .map((text) => shown(text, columns)),
  ];
  return [shown(`${paint('blue', '?')} ${paint('bold', question.message)}`), below.join('\n')];
});

const waitPrompt = createPrompt<Back | 'done', { message: string; until: Promise<unknown>; frame: Frame }>(
  ({ message, until, frame }, done) => {
    const live = useLive(frame);
    useEffect(() => {
      until.then(
        () => done('done'),
        () => done('done'),
      );
    }, []);
    useKeypress((key) => {
      if (isEscape(key)) done(back);
      else if (isEnterKey(key)) done('done');
    });
    return [shown(frame.paint('dim', message)), shown(live, frame.room().columns)];
  },
);

/** Returns the live status lines, and redraws the prompt whenever they change. */
function useLive({ live, room }: Frame): string {
  const [, draw] = useState(0);
  useEffect(() => live.onChange(() => draw((count) => count + 1)), []);
  return live.text(room());
}

/** Writes to the terminal of a prompt. Inquirer mutes that stream except while it draws. */
function screenOf(rl: unknown): { write(text: string): void } {
  const { output } = rl as { output: { unmute(): void; mute(): void; write(text: string): void } };
  return {
    write(text) {
      output.unmute();
      output.write(text);
      output.mute();
    },
  };
}
