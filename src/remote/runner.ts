import type { Readable, Writable } from 'node:stream';
import type { Shell } from '../base/quote.ts';

export interface RunOptions {
  /**
   * The script's standard input; it never appears on a command line. A generator's next chunk is requested only when the previous one is no
   * longer needed, so it may reuse one buffer. Default: empty.
   */
  stdin?: Buffer | string | Readable | Generator<Buffer> | undefined;
  /** Milliseconds until the script is aborted with REMOTE_TIMEOUT. Default: 60_000, or none if `silentMs` is given. */
  timeoutMs?: number | undefined;
  /** Idle timeout: milliseconds without a byte in either direction until REMOTE_TIMEOUT, for scripts that may be slow. Default: none. */
  silentMs?: number | undefined;
  signal?: AbortSignal | undefined;
  /** Receives standard output unchanged, instead of the result, for output too large for memory. The stream is not ended. */
  stdout?: Writable | undefined;
  /** Called with every complete line of standard output, without its line end, as it arrives. */
  onLine?: ((line: string) => void) | undefined;
  /** A multiplier for the output limit in output.ts. Default: 1. */
  outputTimes?: number | undefined;
  /** Run as the login user instead of root. Default false. */
  asLoginUser?: boolean | undefined;
}

export interface RunResult {
  /** Exit code; a script ended by a signal counts as 128 + signal number. */
  code: number;
  stdout: string;
  stderr: string;
}

/** A long-running interactive script, e.g. the holder of a lock. */
export interface Session {
  /** Sends one line to the script's standard input. */
  writeLine(line: string): void;
  /** Closes its standard input. */
  end(): void;
  /** Resolves when the script ends; rejects (REMOTE_CONNECTION_LOST) if the connection is lost first. Never an unhandled rejection. */
  readonly done: Promise<RunResult>;
}

/** Traffic on a connection since login. The benchmark prints it. */
export interface RunnerStats {
  roundTrips: number;
  bytesSent: number;
  bytesReceived: number;
}

/**
 * The one way to do anything on a host. A script is POSIX sh text, run by /bin/sh as root (directly or through sudo) with a clean
 * environment, LC_ALL=C and a fixed PATH. Script text travels on standard input, not on a command line, and is run only when it
 * arrived whole; so it may carry secrets, and a cut connection never runs half of it.
 *
 * `run` resolves whatever the exit code is. It rejects with a SlipwayError: REMOTE_CONNECTION_LOST (unreachable; the outcome is
 * unknown: gather facts again), REMOTE_TIMEOUT (failed), ABORTED (aborted), and rarely REMOTE_OUTPUT_EXCESSIVE
 * (failed: it printed more than output.ts allows), REMOTE_INPUT_FAILED, REMOTE_OUTPUT_FAILED (the stream on this side), REMOTE_OUTPUT_LOST
 * (its end did not arrive), REMOTE_SESSION_REFUSED, SUDO_* (sudo refuses meanwhile).
 */
export interface Runner {
  /** The name used in messages. */
  readonly host: string;
  readonly stats: RunnerStats;
  run(script: Shell, options?: RunOptions): Promise<RunResult>;
  /** `onLine` lines are delivered while it runs. */
  open(script: Shell, options?: Pick<RunOptions, 'onLine'>): Session;
  close(): Promise<void>;
}
