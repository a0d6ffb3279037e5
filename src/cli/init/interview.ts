import { back, type Back, type Person } from '../ask/person.ts';
import type { Answers, Known, Question } from './answers.ts';
import { questions } from './questions.ts';

type Key = keyof Answers;
type Said = Partial<Answers>;

export const order = Object.keys(questions) as Key[];

/**
 * An answer to every question: what a person said where that still holds, else what a flag says, else the proposal. It is `complete` once there are hosts:
 * all other questions are about them.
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
  person: Person;
  said: Said;
  /** As it is now: hosts are looked at meanwhile. */
  known(): Omit<Known, 'answers'>;
  /** After every question, also when nothing came of it. */
  onAnswer(said: Said): void;
  /** Settles with the person what stands in the way of a summary: `changed` when there may be more, `back` for the question before. */
  settleHosts(answers: Answers): Promise<Said | Back | undefined>;
  /** What is to be said of the answers together: shown above the summary, when it has changed. `file` is the text to be written; there is none while the answers do not fit together. */
  review(answers: Answers): { text: string; file: string | undefined };
  say(text: string): void;
  /** The same with every line as it is. */
  show(text: string): void;
  /** What the first line of the summary does. */
  finish: string;
}

/** Puts the questions, then shows all answers until the person is content with them. Escape leads back at every point. */
export async function interview({ person, said, known, onAnswer, settleHosts, review, say, show, finish }: Interview): Promise<Answers> {
  const put = async <K extends Key>(key: K): Promise<boolean> => {
    const now = { ...known(), answers: settle(said, known()).answers };
    const question: Question<Answers[K]> = questions[key];
    const answer = await question.ask(person, now.answers[key], now);
    if (answer !== back) said = { ...said, [key]: answer, ...(await question.entails?.(person, now)) };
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
    const opened = await person.choose({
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

/** Every answer with its reason, each to be opened. */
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
