import { SlipwayError } from '../../base/errors.ts';
import { hide } from '../../base/secrets.ts';
import type { Io } from '../io.ts';
import { interruptible } from '../run/interrupt.ts';
import { screen, shown } from '../writer.ts';

/** Prompts for a line of text. */
export const askText = async (io: Io, message: string): Promise<string> => (await asking<string>(io, message, { type: 'input' })).trim();

/** A yes-or-no question; no is the default. */
export const ask = (io: Io, message: string): Promise<boolean> => asking(io, message, { type: 'confirm', default: false });

/** Prompts for a secret. The answer is masked while it is typed and redacted from all later output. */
export async function askSecret(io: Io, message: string): Promise<string> {
  const answer = await asking<string>(io, message, { type: 'password', mask: '*' });
  hide(answer);
  return answer;
}

type Kind = { type: 'input' } | { type: 'confirm'; default: boolean } | { type: 'password'; mask: string };

/** Prompts on stderr, because stdout may be a file. Ctrl-C, a signal or the end of input throws ABORTED. */
async function asking<T>(io: Io, message: string, kind: Kind): Promise<T> {
  const { createPromptModule } = await import('inquirer');
  const input = new AbortController();
  const ended = (): void => input.abort();
  io.stdin.once('end', ended);
  try {
    const { answer } = await interruptible(io, (interrupted) => {
      const signal = AbortSignal.any([interrupted, input.signal]);
      const prompt = createPromptModule({ input: io.stdin, output: screen(io.stderr), signal });
      return prompt<{ answer: T }>([{ ...kind, name: 'answer', message: shown(message) }]);
    });
    return answer as T;
  } catch (error) {
    if (error instanceof Error && ['ExitPromptError', 'AbortPromptError'].includes(error.name))
      throw new SlipwayError('nothing was changed', { code: 'ABORTED', category: 'aborted', cause: error });
    throw error;
  } finally {
    io.stdin.off('end', ended);
  }
}
