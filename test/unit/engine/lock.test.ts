import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { takeLock } from '../../../src/engine/lock.ts';
import { OPT, RUN, VAR } from '../../../src/engine/state.ts';
import type { RunResult, Runner } from '../../../src/remote/runner.ts';

let root: string;
let left: ChildProcess;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'slipway-lock-'));
  left = spawn('sleep', ['60'], { detached: true });
});
afterEach(() => {
  left.kill('SIGKILL');
  rmSync(root, { recursive: true });
});

/** This machine as a host, with the host's directories moved below a temporary one, and less patience than a heartbeat takes. */
const runner = {
  host: 'h',
  open(script: string, { onLine }: { onLine: (line: string) => void }) {
    const moved = script.replaceAll(RUN, join(root, 'run')).replaceAll(VAR, join(root, 'var')).replaceAll(OPT, join(root, 'opt'));
    const child = spawn('sh', ['-c', moved.replace(/^GIVE_UP=.*/gm, 'GIVE_UP=0.1').replace('flock -w 5', 'flock -n')]);
    child.stdin.on('error', () => {});
    createInterface({ input: child.stdout }).on('line', onLine);
    const done = new Promise<RunResult>((resolve) => child.on('close', (code) => resolve({ code: code ?? 255, stdout: '', stderr: '' })));
    return { done, writeLine: (line: string) => child.stdin.write(`${line}\n`), end: () => child.stdin.end() };
  },
} as unknown as Runner;

const edited = (edit: (script: string) => string): Runner => ({
  ...runner,
  open: (script, options) => runner.open(edit(script), options),
});

const info = { run: 'r', operator: 'o@m', verb: 'apply', since: '2026-01-01T00:00:00Z' };

/** Field 22 of proc_pid_stat(5). */
const startOf = (pid: number): string => readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ')[21]!;

async function lockWithRecord(record: string): Promise<void> {
  mkdirSync(join(root, 'run/running'), { recursive: true });
  writeFileSync(join(root, 'run/running/1'), `${record}\n`);
  const lock = await takeLock(runner, info);
  await lock.release();
}

test('ends what a lost run has left running', async () => {
  const ended = new Promise((resolve) => left.on('exit', (_, signal) => resolve(signal)));
  await lockWithRecord(`${left.pid!} end ${startOf(left.pid!)}`);
  expect(await ended).toBe('SIGTERM');
});

test('spares a package manager, and a process of somebody else that has the number of a group that ended', async () => {
  await lockWithRecord(`${left.pid!} wait ${startOf(left.pid!)}`);
  await lockWithRecord(`${left.pid!} end 1`);
  // Signals of one sender come in their order: had the others been sent, this one would not be what ended it.
  left.kill('SIGUSR1');
  expect(await new Promise((resolve) => left.on('exit', (_, signal) => resolve(signal)))).toBe('SIGUSR1');
});

test('is kept without heartbeats while an archive arrives, and lapses when that has stopped', async () => {
  const archive = join(root, 'opt/.incoming/kubelet-1/.archive');
  const receiving = edited((script) => script.replace("printf 'locked", `install -D /dev/null ${archive}; $&`));
  const lock = await takeLock(receiving, info);
  const isHeld = (): boolean => existsSync(join(root, 'run/token'));
  // Five times its patience.
  await delay(500);
  expect(isHeld()).toBe(true);
  utimesSync(archive, 0, 0);
  while (lock.lost() === undefined) await delay(10);
  expect([isHeld(), lock.lost()]).toMatchObject([false, { code: 'LOCK_LOST' }]);
  await lock.release();
});

test('is lost when its script is ended on the host', async () => {
  const lock = await takeLock(
    edited((script) => script.replace('while word=', 'exit 143; while word=')),
    info,
  );
  while (lock.lost() === undefined) await delay(10);
  expect(lock.lost()).toMatchObject({ code: 'LOCK_LOST', message: expect.stringContaining('the process that held it was terminated') });
  await lock.release();
});

describe('while a holder is silent', () => {
  let holder: ChildProcess;
  const waiting = (seconds: number): Runner => edited((script) => script.replace('outwait() {', `outwait() { GIVE_UP=${seconds}`));
  beforeEach(async () => {
    mkdirSync(join(root, 'run'));
    writeFileSync(join(root, 'run/beat'), '');
    utimesSync(join(root, 'run/beat'), 0, 0);
    holder = spawn('flock', [join(root, 'run/lock'), 'sh', '-c', 'echo; cat']);
    await once(holder.stdout!, 'data');
  });
  afterEach(() => void holder.stdin!.end());

  test('the lock is taken when he is gone', async () => {
    const taking = takeLock(waiting(60), info);
    await delay(1500);
    holder.stdin!.end();
    await (await taking).release();
  });

  test('the lock is taken anew when he has taken its file with him', async () => {
    const leaving: Runner = {
      ...runner,
      open: (script, options) =>
        waiting(60).open(script, {
          ...options,
          onLine: (line) => {
            if (line === 'silent' && holder.stdin!.writable) {
              rmSync(join(root, 'run'), { recursive: true });
              holder.stdin!.end();
            }
            options?.onLine?.(line);
          },
        }),
    };
    const lock = await takeLock(leaving, info);
    await expect(takeLock(runner, info)).rejects.toMatchObject({ code: 'LOCKED' });
    await lock.release();
  });

  test('an interrupt ends the wait', async () => {
    await expect(takeLock(waiting(60), info, { stop: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
  });

  test('for too long, the host is his', async () => {
    await expect(takeLock(waiting(2), info)).rejects.toMatchObject({ code: 'LOCKED' });
  });
});

describe('while the package manager of an earlier run is at work', () => {
  let manager: ChildProcess;
  const patient = edited((script) => script.replace('timeout "$GIVE_UP"', 'timeout 60'));
  beforeEach(async () => {
    mkdirSync(join(root, 'run'));
    manager = spawn('flock', ['-s', join(root, 'run/steps'), 'sh', '-c', 'echo; cat']);
    await once(manager.stdout!, 'data');
  });
  afterEach(() => void manager.stdin!.end());

  test('that is told, and the lock is taken after it', async () => {
    const lock = await takeLock(patient, info, { onWait: () => manager.stdin!.end() });
    await lock.release();
  });

  test('an interrupt ends the wait, and leaves the host to the next run', async () => {
    const stop = new AbortController();
    await expect(takeLock(patient, info, { stop: stop.signal, onWait: () => stop.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
    expect(existsSync(join(root, 'run/holder'))).toBe(false);
  });

  test('and the operator is not heard of, the lock has lapsed', async () => {
    const deaf = edited((script) => script.replace('s_next_word >/dev/null', 'false'));
    await expect(takeLock(deaf, info)).rejects.toMatchObject({ code: 'LOCK_LOST' });
  });

  test('for too long, the hint is about that', async () => {
    const hasty = edited((script) => script.replace('+ 600', '+ 0'));
    await expect(takeLock(hasty, info)).rejects.toMatchObject({ code: 'LOCK_FAILED', hint: expect.stringContaining('let it finish') });
  });
});
