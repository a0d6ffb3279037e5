import { closeSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { takeSecrets } from '../base/secrets.ts';
import type { SecretQuestion } from '../remote/target.ts';

/** All input and output of the CLI. Tests pass their own. */
export interface Io {
  stdout: Writable;
  stderr: Writable;
  stdin: Readable;
  /** The real stdout when `--events -` reserves it. `stdout` is then redirected to stderr. */
  events?: Writable;
  /** The real stderr when --quiet discards what is written to `stderr`. */
  unquiet?: Writable;
  env: Readonly<Record<string, string | undefined>>;
  /** Environment variables with Slipway's passwords and passphrases. They are not in `env`, which child processes receive. */
  secrets: Readonly<Record<string, string | undefined>>;
  /** Secrets that the user typed for these hosts in the preceding wizard. */
  confided?: ((question: SecretQuestion) => string | undefined) | undefined;
  /** Prompts are possible: stdin and stderr are terminals, and this is not a CI job. */
  interactive: boolean;
  /** Standard error is a terminal that can redraw lines. */
  animated: boolean;
  /** Whether color may be used on each stream. */
  color: { stderr: boolean; stdout: boolean };
  /**
   * Calls back on every Ctrl-C or SIGTERM until the returned function is called. A terminal hangup (SIGHUP) counts only if it is the first
   * signal.
   */
  onInterrupt(callback: () => void): () => void;
}

/** Prints a command's closing message, even with --quiet. `text` must end with a line break. */
export const printClosingMessage = ({ stderr, unquiet = stderr }: Io, text: string): void => void unquiet.write(text);

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export function processIo(): Io {
  const { stdout, stderr, stdin, env } = process;
  const dumb = env['TERM'] === 'dumb';
  const colored = (stream: NodeJS.WriteStream): boolean => {
    if (env['NO_COLOR']) return false;
    if (env['FORCE_COLOR'] && env['FORCE_COLOR'] !== '0') return true;
    return stream.isTTY && !dumb;
  };
  // A closed pipe (`| head`) or a lost terminal must not abort the work in progress.
  const unread = (error: NodeJS.ErrnoException): void => {
    if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
  };
  stdout.on('error', unread);
  stderr.on('error', unread);
  // Node.js resets the SIGHUP disposition that nohup sets. Under nohup no output goes to a terminal, so ignore SIGHUP in that case.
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
        // Both the shell and the kernel send SIGHUP for one hangup. The repeat must not count as a second Ctrl-C, which exits at once.
        if (signal === 'SIGHUP' && (called || !watched)) return;
        called = true;
        callback();
      };
      for (const signal of SIGNALS) process.on(signal, heard);
      return () => SIGNALS.forEach((signal) => process.off(signal, heard));
    },
  };
}

/** A prompt restores the terminal mode when it ends. If the terminal has hung up, readline would throw an uncaught EIO. */
function spareDeadTerminal(stdin: typeof process.stdin): void {
  const setRawMode = stdin.setRawMode.bind(stdin);
  stdin.setRawMode = (mode) => (isatty(stdin.fd) ? setRawMode(mode) : stdin);
}

/** At exit, Node.js restores the settings of open terminals, and aborts if one has hung up. */
function closeDeadTerminalsAtExit(): void {
  const terminals = [0, 1, 2].filter(isatty);
  process.once('exit', () => terminals.filter((descriptor) => !isatty(descriptor)).forEach(closeSync));
}
