import { SlipwayError } from '../base/errors.ts';
import type { Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { aborted } from '../remote/errors.ts';
import type { Runner, Session } from '../remote/runner.ts';
import { GIVE_UP, HEARING, HEARTBEAT_MS, SILENT } from './heartbeat.ts';
import { disarmFunction } from './boot-rollback.ts';
import { GIVING, INCOMING, RUN, VAR, type HostState } from './state.ts';

export interface LockInfo {
  /** Identifies the run; scripts of another run refuse to start. */
  run: string;
  /** `user@machine`, shown to another operator who finds the host locked. */
  operator: string;
  verb: string;
  /** ISO 8601. */
  since: string;
}

export interface HostLock {
  /** Changes whenever a run modifies the host. If it is unchanged, the gathered state is still valid. */
  stamp: string;
  /** Why the lock is no longer held: its connection or script has ended, or it has expired. Undefined while it is held. */
  lost(): unknown;
  /**
   * Stops the run's scripts on the host from starting further steps. Sent over the heartbeat session, because sshd may not allow another
   * (MaxSessions).
   */
  stop(): void;
  release(): Promise<void>;
}

/** Options for the time in which `takeLock` waits for processes left by an earlier run. */
export interface Waiting {
  /** Called once, when the wait begins. */
  onWait?(): void;
  /** Cancels this wait, and the wait for a holder that has missed heartbeats. */
  stop?: AbortSignal;
}

/** Shell text that prints the stamp which `takeLock` compares. */
export const stampScript = `cksum 2>/dev/null <${VAR}/journal.ndjson || cksum </dev/null`;

/** Prints the lock holder, unless its heartbeats have stopped. */
export const HOLDER_PROBE = {
  name: 'holder',
  script: `[ -e ${RUN}/holder ] && [ $(($(date +%s) - $(stat -c %Y ${RUN}/beat))) -lt ${SILENT} ] && cat ${RUN}/holder`,
};

/** Returns LOCKED for the first host that was locked when its state was read, or undefined if none was. */
export function lockedAmong(states: Readonly<Record<string, HostState>>): SlipwayError | undefined {
  for (const [host, { probes }] of Object.entries(states)) {
    const holder = probes[HOLDER_PROBE.name]?.split('\n')[0];
    if (holder) return locked(host, holder);
  }
  return undefined;
}

const locked = (host: string, holder: string): SlipwayError =>
  new SlipwayError(`another run holds the lock on ${host}: ${holder}`, {
    code: 'LOCKED',
    category: 'locked',
    where: { host },
    hint: 'wait until that run has finished; the lock of a terminated run expires after a minute',
  });

/** The error for an expired lock. Another run may have taken and released the lock since then, which cannot be detected. */
export const lapsed = (host: string): SlipwayError =>
  new SlipwayError(`the lock on ${host} has lapsed: the host received no heartbeat from this run for a minute`, {
    code: 'LOCK_LOST',
    category: 'failed',
    where: { host },
    hint: 'this machine slept, the program was suspended or the link stalled, and another run may have taken over: run the same command again',
  });

const ended = (host: string, code: number): SlipwayError =>
  new SlipwayError(`the lock on ${host} is gone: the process that held it was terminated (exit code ${code})`, {
    code: 'LOCK_LOST',
    category: 'failed',
    where: { host },
    hint: 'the host may be shutting down, or out of memory: check that it is healthy, and run the same command again',
  });

/**
 * Takes the host's lock and holds it until `release`, until this process exits, or until 60 s after the last heartbeat unless an archive is
 * still arriving.
 * Waits for a holder that has missed a heartbeat: it is most likely the user's previous run, whose connection broke without the host
 * noticing. Processes left by a lost run are terminated first; package managers are waited for.
 *
 * @throws SlipwayError LOCKED (category locked) naming the holder; LOCK_FAILED; LOCK_LOST; ABORTED.
 */
export async function takeLock(runner: Runner, info: LockInfo, { onWait, stop }: Waiting = {}): Promise<HostLock> {
  let session: Session | undefined;
  let waits = 0;
  const answer = await new Promise<string>((resolve, reject) => {
    const onLine = (line: string): void => {
      if (line !== 'waiting' && line !== 'silent') return resolve(line);
      if (line === 'waiting' && waits++ === 0) onWait?.();
      if (stop?.aborted === true) session!.end();
      else session!.writeLine('beat');
    };
    session = runner.open(lockScript(info), { onLine });
    session.done.then((result) => resolve(`ended ${result.code} ${result.stderr}`), reject);
  });
  const held = session!;
  if (answer.startsWith('held ')) throw locked(runner.host, answer.slice(5));
  if (!answer.startsWith('locked ')) throw stop?.aborted === true ? aborted(runner.host) : lockFailed(runner.host, answer);
  const beat = setInterval(() => held.writeLine('beat'), HEARTBEAT_MS);
  beat.unref();
  let lost: unknown;
  held.done.then(
    ({ code }) => (lost = code === 0 ? lapsed(runner.host) : ended(runner.host, code)),
    (error: unknown) => (lost = error),
  );
  return {
    stamp: answer.slice(7).trim(),
    lost: () => lost,
    stop: () => held.writeLine('stop'),
    release: async () => {
      clearInterval(beat);
      held.end();
      await held.done.catch(() => undefined);
    },
  };
}

function lockFailed(host: string, answer: string): SlipwayError {
  if (answer === 'lapsed') return lapsed(host);
  const [why, hint] =
    answer === 'busy'
      ? [
          'a command from an earlier run is still running',
          `let it finish, or stop it: fuser -v ${RUN}/steps on the host names its processes`,
        ]
      : [answer.replace(/^\w+ /, '').trim(), `check ${RUN} on the host: it must be writable by root, and flock must be installed`];
  return new SlipwayError(`the lock on ${host} could not be taken: ${why}`, {
    code: 'LOCK_FAILED',
    category: 'failed',
    where: { host },
    hint,
  });
}

function lockScript({ run, operator, verb, since }: LockInfo): Shell {
  const HOLDER = `${operator} runs "${verb}" since ${since}`;
  return `s_stamp() { ${stampScript}; }\n${HEARING}${disarmFunction()}${scriptOf('engine/lock', { ID: run, HOLDER, GIVE_UP, SILENT, RUN, VAR, INCOMING, GIVING })}`;
}
