import { closeSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { takeSecrets } from '../base/secrets.ts';
import type { SecretQuestion } from '../remote/target.ts';

/** The program's only ways out and in; tests pass their own. */
export interface Io {
  stdout: Writable;
  stderr: Writable;
  stdin: Readable;
  /** Standard output, where --events - has it to itself: `stdout` leads to standard error then. */
  events?: Writable;
  /** Standard error, where --quiet has `stderr` lead nowhere. */
  unquiet?: Writable;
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
  /** Calls back on every Ctrl-C (or SIGTERM) until the returned function is called; also when the terminal hangs up, unless it has called before. */
  onInterrupt(callback: () => void): () => void;
}

/** Tells people what has come of a command, also with --quiet. `text` ends with a line break. */
export const lastWords = ({ stderr, unquiet = stderr }: Io, text: string): void => void unquiet.write(text);

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export function processIo(): Io {
  const { stdout, stderr, stdin, env } = process;
  const dumb = env['TERM'] === 'dumb';
  const colored = (stream: NodeJS.WriteStream): boolean => {
    if (env['NO_COLOR']) return false;
    if (env['FORCE_COLOR'] && env['FORCE_COLOR'] !== '0') return true;
    return stream.isTTY && !dumb;
  };
  // Whoever reads may stop reading (`| head`), and a terminal may be gone: what is under way is not cut off by that.
  const unread = (error: NodeJS.ErrnoException): void => {
    if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
  };
  stdout.on('error', unread);
  stderr.on('error', unread);
  // Node.js undoes what nohup has set. What shows of nohup is that nothing is written to a terminal: then none is missed.
  const watched = stdout.isTTY || stderr.isTTY;
  if (!watched) process.on('SIGHUP', () => {});
  closeDeadTerminalsAtExit();
  if (stdin.isTTY) spareDeadTerminal(stdin);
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
      let called = false;
      const heard = (signal: NodeJS.Signals): void => {
        // One hang-up is told by the shell and by the kernel, and is nobody's wish to leave at once.
        if (signal === 'SIGHUP' && (called || !watched)) return;
        called = true;
        callback();
      };
      for (const signal of SIGNALS) process.on(signal, heard);
      return () => SIGNALS.forEach((signal) => process.off(signal, heard));
    },
  };
}

/** A question that ends puts back the mode of its terminal; where that has hung up, readline throws the EIO at nobody. */
function spareDeadTerminal(stdin: typeof process.stdin): void {
  const setRawMode = stdin.setRawMode.bind(stdin);
  stdin.setRawMode = (mode) => (isatty(stdin.fd) ? setRawMode(mode) : stdin);
}

/** At its end Node.js puts back the settings of terminals that are still open, and aborts where one has hung up. */
function closeDeadTerminalsAtExit(): void {
  const terminals = [0, 1, 2].filter(isatty);
  process.once('exit', () => terminals.filter((descriptor) => !isatty(descriptor)).forEach(closeSync));
}
