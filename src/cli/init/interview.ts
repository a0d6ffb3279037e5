import { back, type Back, type Prompter } from '../ask/prompter.ts';
import type { Answers, Known, Question } from './answers.ts';
import { questions } from './questions.ts';

type Key = keyof Answers;
type Said = Partial<Answers>;

export const order = Object.keys(questions) as Key[];

/**
 * Answers every question with the user's answer if it is still valid, else the flag, else the suggestion. The result is `complete` once
 * there are hosts, because all other questions depend on them.
 */
export function settle(said: Said, known: Omit<Known, 'answers'>): { answers: Answers; complete: boolean } {
  const answers = {} as Answers;
  const answer = <K extends Key>(key: K): boolean => {
    const question: Question<Answers[K]> = questions[key];
    const now = { ...known, answers };
    const own = said[key] as Answers[K] | undefined;
    const holds = own !== undefined && (question.holds?.(own, now) ?? true);
    const value = holds ? own : (question.given(known.options, known.home) ?? question.propose(now));
    if (value !== undefined) answers[key] = value;
    return value !== undefined;
  };
  return { answers, complete: order.every(answer) };
}

export interface Interview {
  prompter: Prompter;
  said: Said;
  /** The current context, which changes as hosts are checked in the background. */
  known(): Omit<Known, 'answers'>;
  /** Called after every question, even if the user went back. */
  onAnswer(said: Said): void;
  /**
   * Resolves one host problem with the user before the summary. Returns the changed answers (more problems may remain), `back` for the
   * previous question, or undefined if there is no problem.
   */
  settleHosts(answers: Answers): Promise<Said | Back | undefined>;
  /**
   * Reviews the answers as a whole. `text` is shown above the summary whenever it changes. `file` is the cluster file to write, or
   * undefined while the answers are inconsistent.
   */
  review(answers: Answers): { text: string; file: string | undefined };
  say(text: string): void;
  /** Like `say`, but writes the text as it is. */
  show(text: string): void;
  /** The label of the summary's first choice, which finishes the wizard. */
  finish: string;
}

/** Asks the questions, then shows a summary until the user accepts it. Escape always goes back. */
export async function interview({ prompter, said, known, onAnswer, settleHosts, review, say, show, finish }: Interview): Promise<Answers> {
  const put = async <K extends Key>(key: K): Promise<boolean> => {
    const now = { ...known(), answers: settle(said, known()).answers };
    const question: Question<Answers[K]> = questions[key];
    const answer = await question.ask(prompter, now.answers[key], now);
    if (answer !== back) said = { ...said, [key]: answer, ...(await question.entails?.(prompter, now)) };
    onAnswer(said);
    return answer !== back;
  };
  const { options, home } = known();
  const asked = order.filter((key) => questions[key].always === true && questions[key].given(options, home) === undefined);
  let at = asked.findIndex((key) => said[key] === undefined);
  if (at === -1) at = asked.length;
  let reviewed = '';
  for (;;) {
    if (at < asked.length) {
      at = (await put(asked[at]!)) ? at + 1 : Math.max(at - 1, 0);
      continue;
    }
    const settled = await settleHosts(settle(said, known()).answers);
    if (settled === back) {
      at = Math.max(asked.length - 1, 0);
      continue;
    }
    if (settled !== undefined) {
      said = { ...said, ...settled };
      onAnswer(said);
      continue;
    }
    const { answers } = settle(said, known());
    const { text, file } = review(answers);
    if (text !== reviewed) say(text);
    reviewed = text;
    const opened = await prompter.choose({
      message: file !== undefined ? 'Is this the cluster that you want?' : 'This cannot be a cluster yet. What shall be changed?',
      choices: [
        ...(file === undefined
          ? []
          : [
              { value: FINISH, name: finish },
              { value: SHOW, name: 'Show the file first' },
            ]),
        ...summary(answers, known()),
      ],
    });
    if (opened === FINISH) return answers;
    if (opened === SHOW) show(`\n${file}\n`);
    else if (opened === back) at = Math.max(asked.length - 1, 0);
    else await put(opened as Key);
  }
}

const FINISH = 'finish';
const SHOW = 'show';

/** One choice for each answer, with its reason. Selecting it asks the question again. */
function summary(answers: Answers, known: Omit<Known, 'answers'>): { value: Key; name: string; description: string | undefined }[] {
  const row = <K extends Key>(key: K): { value: Key; name: string; description: string | undefined } => {
    const question: Question<Answers[K]> = questions[key];
    const now = { ...known, answers };
    return {
      value: key,
      name: `${question.title.padEnd(17)}${question.shown(answers[key], now)}`,
      description: question.why?.(answers[key], now),
    };
  };
  return order.map(row);
}
