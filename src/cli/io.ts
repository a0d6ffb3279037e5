import type { Readable, Writable } from 'node:stream';
import { takeSecrets } from '../base/secrets.ts';
import type { SecretQuestion } from '../remote/target.ts';

/** The program's only ways out and in; tests pass their own. */
export interface Io {
  stdout: Writable;
  stderr: Writable;
  stdin: Readable;
  /** Standard output, where --events - has it to itself: `stdout` leads to standard error then. */
  events?: Writable;
  env: Readonly<Record<string, string | undefined>>;
  /** Variables with our passwords and passphrases. They are not in `env`, which other programs are given. */
  secrets: Readonly<Record<string, string | undefined>>;
  /** What a person has typed for these hosts in the wizard that came before. */
  confided?: ((question: SecretQuestion) => string | undefined) | undefined;
  /** A person can be asked: standard input and standard error are terminals, and this is no CI job. */
  interactive: boolean;
  /** Standard error is a terminal that can redraw lines. */
  animated: boolean;
  /** Colours may be used on standard error and standard output. */
  color: { stderr: boolean; stdout: boolean };
  /** Calls back on every Ctrl-C (or SIGTERM) until the returned function is called. */
  onInterrupt(callback: () => void): () => void;
}

export function processIo(): Io {
  const { stdout, stderr, stdin, env } = process;
  const dumb = env['TERM'] === 'dumb';
  const colored = (stream: NodeJS.WriteStream): boolean => {
    if (env['NO_COLOR']) return false;
    if (env['FORCE_COLOR'] && env['FORCE_COLOR'] !== '0') return true;
    return stream.isTTY && !dumb;
  };
  // Whoever reads may stop reading (`| head`): what is under way goes on all the same.
  const unread = (error: NodeJS.ErrnoException): void => {
    if (error.code !== 'EPIPE') throw error;
  };
  stdout.on('error', unread);
  stderr.on('error', unread);
  return {
    stdout,
    stderr,
    stdin,
    env,
    secrets: takeSecrets(env),
    interactive: stdin.isTTY === true && stderr.isTTY === true && !env['CI'],
    animated: stderr.isTTY === true && !dumb && !env['CI'],
    color: { stderr: colored(stderr), stdout: colored(stdout) },
    onInterrupt(callback) {
      process.on('SIGINT', callback);
      process.on('SIGTERM', callback);
      return () => {
        process.off('SIGINT', callback);
        process.off('SIGTERM', callback);
      };
    },
  };
}
