import { randomBytes } from 'node:crypto';
import { quote } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { tailOf } from './output.ts';

export const REMOTE_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Exit code of the preamble when the script arrived incomplete. Callers never see it as a script's own code. */
export const NOT_RUN = 97;

export type Become =
  | 'login-user' // stay the login user
  | 'root' // the login user is root already
  | 'sudo' // sudo without a password
  | 'sudo-password'; // the first line on standard input is the password

/** Every line of the preamble is a complete command, so they can be joined into one line. */
const preamble = scriptOf('remote/preamble', { NOT_RUN }).trimEnd().replaceAll('\n', '; ');

/** Prints the markers and exits. It needs no input, so it is used to test whether the user can become root. */
const greeting = ['echo "$1 $$ 0"', 'echo "$1" >&2', 'echo "$1"'].join('; ');

/** A marker that no output contains by chance. */
export function newMarker(): string {
  return `slipway-${randomBytes(12).toString('hex')}`;
}

/** The command line for one script. Only the marker varies, because any user on the host can see the command line in `ps`. */
export function commandLine(become: Become, marker: string): string {
  return shellCommand(become, marker, preamble);
}

/** The command line that only tests whether a shell can be started with these privileges. It takes no script. */
export function greetingCommandLine(become: Become, marker: string): string {
  return shellCommand(become, marker, greeting);
}

/**
 * Scripts mostly call short-lived Go programs, which spend a tenth or more of their time on needless garbage collection. The memory limit
 * stops a program that reads a lot of data from using five times that amount.
 *
 * @see https://go.dev/doc/gc-guide
 */
const BRIEF_GO = ['GOGC=400', 'GOMEMLIMIT=1GiB'];

/** Root's kuberc may make `kubectl delete` ask for confirmation. Without an answer it would delete nothing and still succeed. */
const PLAIN_KUBECTL = 'KUBERC=off';

function shellCommand(become: Become, marker: string, program: string): string {
  const user = become === 'login-user' ? ['HOME="$HOME"'] : ['HOME=/root', 'USER=root', 'LOGNAME=root'];
  const clean = ['env', '-i', `PATH=${REMOTE_PATH}`, 'LC_ALL=C', ...BRIEF_GO, PLAIN_KUBECTL, ...user];
  // No -S: some versions of the Rust env(1) parse it as their own option in any position. No -p '': sudo's prompt goes to standard error
  // before the marker anyway, and some implementations of sudo lack the option.
  const sudo = { 'login-user': [], root: [], sudo: ['sudo', '-n'], 'sudo-password': ['sudo', '-k', '--stdin'] }[become];
  const outer = sudo.length === 0 ? [] : ['env', '-i', `PATH=${REMOTE_PATH}`, 'LC_ALL=C', ...sudo];
  // sudo resets the environment and PAM may add to it (/etc/environment), so it is cleaned on the inner side too.
  return ['exec', ...outer, ...clean, '/bin/sh', '-c', `'${program}'`, 'slipway', quote(marker)].join(' ');
}

/** What is written to the preamble's standard input before the payload. Throws RangeError on NUL, which no shell variable can hold. */
export function scriptInput(script: string, marker: string): Buffer {
  if (script.includes('\0')) throw new RangeError('a shell script cannot contain a NUL byte');
  const body = Buffer.from(script.endsWith('\n') ? script : `${script}\n`);
  return Buffer.concat([Buffer.from(`${marker}\n${body.length}\n`), body]);
}

export interface Started {
  pid: number;
  /** The process group to terminate when the script is aborted. */
  group: number;
}

/** Passes a stream through up to the end marker. Complete lines are never held back. */
export interface OutputEnd {
  push(chunk: Buffer): Buffer;
  /** Whether the mark has been seen. */
  seen(): boolean;
}

/** The end marker includes the shell's process id, so that it differs from the marker on the command line, which a script may print. */
export function outputEnd(marker: string, pid: number): OutputEnd {
  const mark = Buffer.from(`${marker}.${pid}`);
  let held: Buffer = Buffer.alloc(0);
  let seen = false;
  return {
    push(chunk) {
      if (seen) return Buffer.alloc(0);
      const data = held.length === 0 ? chunk : Buffer.concat([held, chunk]);
      const at = data.indexOf(mark);
      if (at !== -1) {
        seen = true;
        return data.subarray(0, at);
      }
      let keep = Math.min(data.length, mark.length - 1);
      while (keep > 0 && !data.subarray(data.length - keep).equals(mark.subarray(0, keep))) keep--;
      held = data.subarray(data.length - keep);
      return data.subarray(0, data.length - keep);
    },
    seen: () => seen,
  };
}

export interface MarkedOutput {
  push(chunk: Buffer): void;
  /** The output before the marker: login shell noise, and sudo's lecture and errors. */
  noise(): string;
}

/** How many characters are kept of the noise, and of an incomplete line that may still contain the marker. */
const longestNoise = 4096;

/** Splits a stream at its `count` marker lines: `onMarker` gets each marker line's remainder, `onData` everything after the last one. */
export function markedOutput(
  marker: string,
  count: number,
  handlers: { onMarker: (rest: string) => void; onData: (chunk: Buffer) => void },
): MarkedOutput {
  let left = count;
  /** The chunks of the last, incomplete line. */
  let pending: Buffer[] = [];
  let size = 0;
  const noise = tailOf(longestNoise);
  const hold = (chunk: Buffer): void => {
    pending.push(chunk);
    size += chunk.length;
    if (size <= 2 * longestNoise) return;
    pending = [Buffer.concat(pending).subarray(-longestNoise)];
    size = longestNoise;
  };
  return {
    push(chunk) {
      if (left === 0) return handlers.onData(chunk);
      if (!chunk.includes(10)) return hold(chunk);
      let rest = Buffer.concat([...pending, chunk]);
      [pending, size] = [[], 0];
      for (let end = rest.indexOf(10); end !== -1 && left > 0; end = rest.indexOf(10)) {
        const line = rest.subarray(0, end).toString('utf8');
        rest = rest.subarray(end + 1);
        // The marker need not begin its line: a login shell may have printed something without a line end before it.
        const at = line.indexOf(marker);
        if (at === -1) noise.push(`${line}\n`);
        else {
          noise.push(line.slice(0, at));
          left--;
          handlers.onMarker(line.slice(at + marker.length).trim());
        }
      }
      if (left > 0) hold(rest);
      else if (rest.length > 0) handlers.onData(rest);
    },
    noise: () => noise.text() + (left > 0 ? Buffer.concat(pending).toString('utf8') : ''),
  };
}
