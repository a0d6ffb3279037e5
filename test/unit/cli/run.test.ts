import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { hide } from '../../../src/base/secrets.ts';
import { eventSinks } from '../../../src/cli/run/events.ts';
import { interruptible, stopOnInterrupt } from '../../../src/cli/run/interrupt.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import { stepOf } from '../../helpers/spelt.ts';

/** What was written to a stream so far. */
function kept(): { stream: PassThrough; text(): string } {
  const stream = new PassThrough();
  let text = '';
  stream.on('data', (chunk: Buffer) => (text += chunk.toString()));
  return { stream, text: () => text };
}

describe('what happens in a run', () => {
  let directory: string;
  beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'slipway-events-'))));
  afterEach(() => rmSync(directory, { recursive: true }));

  const warning: EngineEvent = { code: 'warning', message: 'the password is hunter2!' };
  const step = stepOf({
    id: 'a/p/x',
    host: 'a',
    phase: 'p',
    summary: 'do',
    reason: 'why',
    lane: 'main',
    action: { kind: 'script', script: 'long' },
  });
  const made: EngineEvent = { code: 'plan.made', plan: { digest: 'd', phases: [{ id: 'p', title: 'P' }], steps: [step] } };

  /** Two events, told to outlets with this --events. */
  async function told(events: string | undefined): Promise<{ shown: EngineEvent[]; logged: object[]; stdout: string }> {
    hide('hunter2!');
    const [shown, logged, stdout] = [[] as EngineEvent[], [] as object[], kept()];
    const { emit, close } = eventSinks({
      renderer: { handle: (event) => void shown.push(event) },
      log: { write: (entry) => void logged.push(entry) },
      ...{ events, stdout: stdout.stream },
    });
    emit(warning);
    emit(made);
    await close();
    return { shown, logged, stdout: stdout.text() };
  }

  test('reaches the display whole, and the log without the scripts of a plan', async () => {
    const { shown, logged, stdout } = await told(undefined);
    expect(shown).toEqual([warning, made]);
    expect(logged).toEqual([warning, { code: 'plan.made', phases: [{ id: 'p', title: 'P' }], steps: [{ id: 'a/p/x', reason: 'why' }] }]);
    expect(stdout).toBe('');
  });

  test('reaches whoever asked for it as lines of JSON without secrets, in a file that nobody else reads', async () => {
    const file = join(directory, 'events.ndjson');
    expect((await told(file)).stdout).toBe('');
    const text = readFileSync(file, 'utf8');
    expect(text).not.toContain('hunter2!');
    expect(
      text
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line)),
    ).toEqual([
      { time: expect.stringMatching(/Z$/), code: 'warning', message: expect.stringContaining('the password is') },
      { time: expect.stringMatching(/Z$/), ...made },
    ]);
    expect(statSync(file).mode & 0o777).toBe(0o600);
  });

  test.each([
    [true, 0],
    [false, 2],
  ])('that another is to follow is told only when it fails: ok %s', async (ok, lines) => {
    const stdout = kept();
    const { emit, close } = eventSinks({
      renderer: { handle: () => {} },
      log: { write: () => {} },
      events: '-',
      stdout: stdout.stream,
      preliminary: true,
    });
    emit(warning);
    emit({ code: 'run.finished', ok, ms: 1, stats: {} });
    await close();
    expect(stdout.text().split('\n')).toHaveLength(lines + 1);
  });

  test('reaches standard output with -, which stays open for the result', async () => {
    expect((await told('-')).stdout.trim().split('\n')).toHaveLength(2);
  });
});

describe('an interrupt', () => {
  /** Ctrl-C, as often as it is called; `heard`: whether anybody listens. */
  function keyboard(): { onInterrupt(callback: () => void): () => void; press(): void; heard(): boolean } {
    let listener: (() => void) | undefined;
    return {
      onInterrupt: (callback) => {
        listener = callback;
        return () => (listener = undefined);
      },
      press: () => listener?.(),
      heard: () => listener !== undefined,
    };
  }

  test('asks the work to stop where it is safe, and the second one leaves at once', async () => {
    const [keys, stderr] = [keyboard(), kept()];
    let [stopping, left] = [0, 0];
    const { signal, end } = stopOnInterrupt(
      { ...keys, stderr: stderr.stream, animated: false },
      { stopping: () => void stopping++, logPath: '/log', leave: () => void left++ },
    );
    keys.press();
    // At once: not when something else is over.
    expect([signal.aborted, stopping, left]).toEqual([true, 1, 0]);
    keys.press();
    expect([stopping, left, stderr.text()]).toEqual([1, 1, expect.stringMatching(/Run the same command again.*\n  log: \/log\n$/)]);
    end();
    expect(keys.heard()).toBe(false);
  });

  test('ends work that has nothing to leave in order, and is no business of it afterwards', async () => {
    const keys = keyboard();
    const aborted = await interruptible(keys, async (signal) => (keys.press(), signal.aborted));
    expect([aborted, keys.heard()]).toEqual([true, false]);
  });
});
