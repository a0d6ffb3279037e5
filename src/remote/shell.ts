import { constants } from 'node:os';
import { Readable } from 'node:stream';
import { messageOf, type SlipwayError } from '../base/errors.ts';
import { remoteError } from './errors.ts';
import { lineSplitter, outputBudget, outputLimit, textCollector, type OutputLimit } from './output.ts';
import type { RunnerStats, RunOptions, RunResult } from './runner.ts';
import { markedOutput, outputEnd, scriptInput, type OutputEnd, type Started } from './script.ts';
import type { Channel } from './transport.ts';

export interface ShellOptions {
  host: string;
  marker: string;
  /** For sudo: the first line of the input. */
  password?: string | undefined;
  stats: RunnerStats;
  /** What to reject with when the channel closes without an exit status. */
  lost: () => SlipwayError;
}

export type ShellOutcome =
  | { kind: 'done'; result: RunResult }
  /** The shell exited before it reached the script, because sudo, the login shell or the host refused. Nothing was run. */
  | { kind: 'refused'; code: number; text: string }
  /** The script ended with this code, but the end of its output is missing. */
  | { kind: 'cut'; code: number };

/** A remote shell that waits for a single script. */
export interface RemoteShell {
  /** Whether the shell has come up: false when it ended first (see `outcome` for why). */
  readonly ready: Promise<boolean>;
  /** Sends the script; at most once. It can be called before the shell is ready. */
  send(script: string, options: Pick<RunOptions, 'stdin' | 'stdout' | 'onLine' | 'outputTimes'>): void;
  /** Ends the input without a script: the shell ends. */
  sendNothing(): void;
  /** Rejects with REMOTE_CONNECTION_LOST only. Never unhandled. */
  readonly outcome: Promise<ShellOutcome>;
  /**
   * Rejects when the input cannot be read locally or the output cannot be handled. The caller must then terminate the script, or it would
   * treat partial input as complete. Never resolves, and is never an unhandled rejection.
   */
  readonly failedHere: Promise<never>;
  started(): Started | undefined;
  /** When a byte was last sent or received, as a performance.now() time. */
  lastActive(): number;
  /** Closes the channel without waiting for the host. */
  abandon(): void;
}

/** How long to wait for more output after the exit status. */
const lingerMs = {
  /** Standard error may come a little after the end of standard output. */
  complete: 200,
  /** The script was not run, or was killed, so no end marker will come. */
  endless: 2_000,
  /** The end marker may be stuck behind a full window (RFC 4254, 5.2) on a stalled link. This is longer than the keepalive timeout. */
  cut: 45_000,
};

/** Attaches to a channel on which a command of script.ts runs. */
export function remoteShell(channel: Channel, { host, marker, password, stats, lost }: ShellOptions): RemoteShell {
  let started: Started | undefined;
  let active = performance.now();
  let running = false;
  let empty = false;
  let job: { script: string; stdin: RunOptions['stdin'] } | undefined;
  let useOutput = (_chunk: Buffer): void => {};
  let endOutput = (): void => {};
  let failHere!: (error: unknown) => void;
  const failedHere = new Promise<never>((_, reject) => (failHere = reject));
  failedHere.catch(() => {});
  const [ready, begun, closed, refused, jobGiven] = [signal(), signal(), signal(), signal(), signal()];
  void closed.fired.then(refused.fire);

  let end: OutputEnd | undefined;
  /** An exception from a caller's callback must not reach ssh2, where it would close the connection. */
  const guarded = (work: () => void): void => {
    try {
      work();
    } catch (error) {
      failHere(error);
    }
  };
  const text = { stdout: textCollector(), stderr: textCollector() };
  let budget = outputBudget();
  /** Excess output is still read, because the connection is shared, and is discarded. */
  const affordable = (chunk: Buffer): boolean => budget.allows(chunk) || (failHere(tooMuchOutput(host, budget.limit)), false);
  const stdout = markedOutput(marker, 2, {
    onMarker: (rest) => {
      if (started !== undefined) {
        running = true;
        return begun.fire();
      }
      const [pid, group] = rest.split(' ').map(Number);
      started = { pid: pid ?? 0, group: group ?? 0 };
      end = outputEnd(marker, started.pid);
      ready.fire();
    },
    onData: (chunk) => guarded(() => useOutput(end!.push(chunk))),
  });
  const stderr = markedOutput(marker, 1, { onMarker: () => {}, onData: (chunk) => void (affordable(chunk) && text.stderr.push(chunk)) });
  const received = (chunk: Buffer): void => {
    active = performance.now();
    stats.bytesReceived += chunk.length;
  };
  channel.on('data', (chunk: Buffer) => {
    received(chunk);
    stdout.push(chunk);
    linger();
  });
  channel.stderr.on('data', (chunk: Buffer) => {
    received(chunk);
    stderr.push(chunk);
    // sudo is asking for the password again. Closing its input makes it give up.
    if (password !== undefined && started === undefined && /try again/i.test(stderr.noise())) refused.fire();
  });
  // A script may exit without reading all of its input, so write errors are ignored.
  channel.on('error', () => {});
  channel.stderr.on('error', () => {});

  let code: number | undefined;
  const output = (exitCode: number): keyof typeof lingerMs =>
    end?.seen() === true ? 'complete' : running && exitCode < 128 ? 'cut' : 'endless';
  let lingering: NodeJS.Timeout | undefined;
  /** A background process may hold the streams open forever, so after the script exits they are closed once they go quiet. */
  const linger = (): void => {
    clearTimeout(lingering);
    if (code !== undefined) lingering = setTimeout(() => (channel.isPaused() ? linger() : channel.close()), lingerMs[output(code)]);
  };
  channel.on('exit', (status: number | null, signalName?: string) => {
    code = status ?? 128 + signalNumber(signalName);
    linger();
  });

  const outcome = new Promise<ShellOutcome>((resolve, reject) => {
    channel.on('close', () => {
      clearTimeout(lingering);
      closed.fire();
      // Without an exit status the outcome is unknown, and must not count as success.
      if (code === undefined) return reject(lost());
      if (!running) return resolve({ kind: 'refused', code, text: `${stdout.noise()}${stderr.noise()}${text.stderr.end()}`.trim() });
      if (output(code) === 'cut') return resolve({ kind: 'cut', code });
      guarded(endOutput);
      resolve({ kind: 'done', result: { code, stdout: text.stdout.end(), stderr: text.stderr.end() } });
    });
  });
  outcome.catch(() => {});

  async function* inputChunks(): AsyncGenerator<Buffer> {
    if (password !== undefined) {
      yield Buffer.from(`${password}\n`);
      // Wait until sudo accepts the password. If it refuses, it would read the following lines as further attempts.
      if (empty || !(await firstOf(ready, refused))) return;
    }
    if (!(await firstOf(jobGiven, refused)) || job === undefined) return;
    yield scriptInput(job.script, marker);
    if (job.stdin === undefined) return;
    // The tool that reads the script may read ahead (busybox does), so the payload is sent only after the script has started.
    if (!(await firstOf(begun, closed))) return;
    for await (const chunk of chunksOf(job.stdin)) yield Buffer.isBuffer(chunk) ? chunk : Buffer.from(chunk);
  }
  /** Cancels the wait for a pending write, because ssh2 does not call back when it will never send the chunk. */
  let stopWaiting = (): void => {};
  let isClosed = false;
  /** Takes the next chunk only after ssh2 has sent the previous one, because a generator may reuse its buffer. */
  async function feed(): Promise<void> {
    for await (const chunk of inputChunks()) {
      if (isClosed) return;
      active = performance.now();
      stats.bytesSent += chunk.length;
      await new Promise<void>((resolve) => channel.write(chunk, (stopWaiting = () => resolve())));
    }
    channel.end();
  }
  feed().catch((error: unknown) =>
    failHere(
      remoteError(host, 'REMOTE_INPUT_FAILED', {
        message: `the data to send to ${host} could not be read: ${messageOf(error)}`,
        category: 'failed',
        cause: error,
      }),
    ),
  );
  void closed.fired.then(() => {
    isClosed = true;
    stopWaiting();
    if (job?.stdin instanceof Readable) job.stdin.destroy();
  });

  return {
    ready: firstOf(ready, closed),
    send(script, { stdin, stdout: sink, onLine, outputTimes = 1 }) {
      budget = outputBudget({ bytes: outputTimes * outputLimit.bytes, lines: outputTimes * outputLimit.lines });
      job = { script, stdin };
      active = performance.now();
      if (sink === undefined) {
        const lines = onLine && lineSplitter(onLine);
        useOutput = (chunk) => {
          if (!affordable(chunk)) return;
          const part = text.stdout.push(chunk);
          lines?.push(part);
        };
        endOutput = () => {
          const part = text.stdout.flush();
          lines?.push(part);
          lines?.end();
        };
      } else {
        sink.once('error', (error) =>
          failHere(
            remoteError(host, 'REMOTE_OUTPUT_FAILED', {
              message: `the data received from ${host} could not be written: ${messageOf(error)}`,
              category: 'failed',
              cause: error,
            }),
          ),
        );
        sink.on('drain', () => channel.resume());
        useOutput = (chunk) => void (sink.write(chunk) || sink.destroyed || channel.pause());
      }
      jobGiven.fire();
    },
    sendNothing: () => {
      empty = true;
      jobGiven.fire();
    },
    outcome,
    failedHere,
    started: () => started,
    lastActive: () => active,
    abandon() {
      // Unread data would keep the channel from closing.
      useOutput = endOutput = () => {};
      channel.resume();
      channel.close();
    },
  };
}

function tooMuchOutput(host: string, { bytes, lines }: OutputLimit): SlipwayError {
  return remoteError(host, 'REMOTE_OUTPUT_EXCESSIVE', {
    message: `a script on ${host} printed more than ${bytes >> 20} MiB or ${lines} lines and was aborted`,
    category: 'failed',
    hint: 'No Slipway script prints this much. Check which command on the host does, and whether it was replaced, before you continue with this host.',
  });
}

function chunksOf(stdin: NonNullable<RunOptions['stdin']>): Iterable<Buffer | string> | AsyncIterable<Buffer | string> {
  return typeof stdin === 'string' || Buffer.isBuffer(stdin) ? [stdin] : stdin;
}

interface Signal {
  readonly fired: Promise<void>;
  fire(): void;
}

function signal(): Signal {
  let fire!: () => void;
  const fired = new Promise<void>((resolve) => (fire = resolve));
  return { fired, fire: () => fire() };
}

/** Whether the first signal came before the second. */
function firstOf(first: Signal, second: Signal): Promise<boolean> {
  return Promise.race([first.fired.then(() => true), second.fired.then(() => false)]);
}

function signalNumber(name: string | undefined): number {
  return (constants.signals as Record<string, number | undefined>)[name ?? ''] ?? 0;
}
