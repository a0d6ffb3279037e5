import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import type { TaskStatus } from '../../../src/cli/render/layout.ts';
import { showTaskList } from '../../../src/cli/render/task-list.ts';
import type { Renderer } from '../../../src/cli/render/renderer.ts';
import { plainRenderer } from '../../../src/cli/render/plain.ts';
import { fallbackRenderer } from '../../../src/cli/render/fallback.ts';
import { terminalRenderer } from '../../../src/cli/render/terminal.ts';
import { guarded } from '../../../src/cli/writer.ts';
import type { EngineEvent, StepName } from '../../../src/engine/events.ts';
import type { Plan } from '../../../src/engine/plan.ts';
import { createRandom } from '../../helpers/random.ts';
import { stepOf } from '../../helpers/spelt.ts';

const step = (id: string, phase: string): StepName => ({ id, host: id.split('/')[0]!, phase, summary: `do ${id}`, kind: 'script' });
const steps = [step('a/1', 'first'), step('b/1', 'first'), step('a/2', 'second')];
const plan: Plan = {
  digest: '',
  phases: [
    { id: 'first', title: 'The first' },
    { id: 'second', title: 'The second' },
  ],
  steps: steps.map((name) => stepOf({ ...name, action: { kind: 'script', script: '' }, reason: '', lane: 'main' })),
};

/** What may be told of a step. */
const ofStep = (one: StepName): EngineEvent[] => [
  { code: 'step.started', step: one },
  { code: 'step.progress', step: one, text: 'halfway\nof it' },
  { code: 'step.done', step: one, ms: 5 },
  { code: 'step.failed', step: one, message: 'the connection was lost', evidence: '' },
  { code: 'step.skipped', step: one, because: 'a/1' },
];
const stages = (['gather', 'check', 'plan', 'lock', 'run', 'verify'] as const).map((stage): EngineEvent => ({ code: 'stage', stage }));
const anything: EngineEvent[] = [
  ...[...steps, step('c/9', 'not planned')].flatMap(ofStep),
  ...stages,
  { code: 'run.started', verb: 'apply', run: 'r', cluster: 'c', hosts: ['a', 'b'] },
  { code: 'host.gathered', host: 'a' },
  { code: 'host.failed', host: 'b', message: 'no answer' },
  { code: 'plan.made', plan },
  { code: 'plan.made', plan: { digest: '', phases: [], steps: [] } },
  { code: 'lock.taken', host: 'a' },
  { code: 'delivery', host: 'a', phase: 'first', sent: 1_000_000, size: 2_000_000 },
  { code: 'check.started', id: 'dns', title: 'DNS' },
  { code: 'check.done', id: 'dns', title: 'DNS', ok: false, result: 'fail', message: 'no answer' },
  { code: 'check.done', id: 'dns', title: 'DNS', ok: true, result: 'pass', message: '' },
  { code: 'warning', message: 'beware', hint: 'of this', host: 'a' },
  { code: 'run.finished', ok: false, ms: 1, stats: {} },
];

/** A terminal renderer on a stream that keeps what is written, with control sequences. */
function screen(columns = 80): Renderer & { text(): string } {
  const out = Object.assign(new PassThrough(), { isTTY: true, columns, rows: 24 });
  let text = '';
  out.on('data', (chunk: Buffer) => (text += chunk.toString()));
  const renderer = terminalRenderer(guarded(out), { color: false });
  return { ...renderer, text: () => text };
}

/** Shows them one by one, with time to draw in between; a display that fails, fails the test. */
async function shown(events: readonly EngineEvent[]): Promise<string> {
  const display = screen();
  for (const event of events) {
    display.handle(event);
    await turn();
  }
  await display.stop();
  return display.text();
}

const running: EngineEvent[] = [
  { code: 'plan.made', plan },
  { code: 'stage', stage: 'run' },
];

describe('the display of a run', () => {
  const [one, two, three] = steps as [StepName, StepName, StepName];

  // A phase of one step has ended after one event.
  test.each(ofStep(three).map((event) => [event.code, event] as const))(
    'is drawn to its end whatever else is told of a step after %s',
    async (_, first) => {
      for (const second of ofStep(three)) await shown([...running, first, second]);
    },
  );

  test.each(Array.from({ length: 25 }, (_, i) => i))('is drawn to its end with events in no order at all (%d)', async (seed) => {
    const random = createRandom(seed);
    const events = Array.from({ length: 5 + random.below(40) }, () => random.pick(anything));
    await shown(random.below(2) === 0 ? events : [...running, ...events]);
  });

  test('has a tick for nothing that was not done', async () => {
    const did = (step: StepName): EngineEvent[] => [
      { code: 'step.started', step },
      { code: 'step.done', step, ms: 1 },
    ];
    // What stays after all was drawn for the last time.
    const last = async (events: readonly EngineEvent[]): Promise<string[]> =>
      (await shown([...running, ...events]))
        .split('\u001B[?7l')
        .at(-1)!
        .replaceAll(/\u001B\[[?\d]*\w/g, '')
        .trim()
        .split(/ *\n+/);
    expect(await last([])).toEqual(['· The first   0/2  not begun', '· The second  0/1  not begun', '0 of 3 steps in 0 s']);
    expect(await last([...did(one)])).toEqual(['- The first   1/2  not finished', '· The second  0/1  not begun', '1 of 3 steps in 0 s']);
    expect(
      await last([
        ...did(one),
        { code: 'step.failed', step: two, message: 'the connection to b was lost', evidence: '' },
        { code: 'step.skipped', step: three, because: 'b/1' },
      ]),
    ).toEqual(['✖ The first   1/2  the connection to b was lost', '- The second  0/1  not begun', '1 of 3 steps in 0 s']);
    const done = steps.flatMap(did);
    expect(await last(done)).toEqual(['✔ The first   2/2', '✔ The second  1/1', '3 steps in 0 s']);
    expect(await last([...did(three), { code: 'step.undone', step: three }])).toContain('- The second  0/1  not finished');
  });
});

describe('a task list with 300 hosts at work', () => {
  const task = (title: string, state: TaskStatus['state']): TaskStatus => ({ title, state, count: '1/2', note: '' });
  const hosts = Array.from({ length: 300 }, (_, i) => ({ name: `w-${i}`, work: 'install the package haproxy' }));
  const tasks = [
    ...['a', 'b', 'c'].map((title) => task(title, 'done')),
    { ...task('d', 'running'), hosts },
    ...['e', 'f', 'g'].map((title) => task(title, 'waiting')),
  ];

  /** The first frame in a terminal of this size. */
  async function lines(rows: number, columns = 60): Promise<readonly string[]> {
    const frames: (readonly string[])[] = [];
    const controller = new AbortController();
    const draw = (frame: readonly string[]): void => {
      frames.push(frame);
      controller.abort();
    };
    const place = { size: () => ({ columns, rows }), draw, say: () => {}, leave: () => {} };
    const view = () => ({ tasks, footer: ['7 of 14 steps'] });
    await showTaskList({ place, paint: (_, text) => text, view, finalView: view, signal: controller.signal });
    return frames[0]!;
  }

  test('names a few hosts below their phase, and counts the others', async () => {
    expect((await lines(30)).slice(3, 9)).toEqual([
      '› d  1/2',
      ...[0, 1, 2].map((i) => `  w-${i}  install the package haproxy`),
      '  and 297 more hosts',
      '· e  1/2',
    ]);
  });

  test('folds completed tasks, then waiting ones, and keeps those that run', async () => {
    expect(await lines(8)).toEqual([
      '✔ 3 done',
      '› d       1/2',
      '  300 hosts',
      '· e       1/2',
      '· f       1/2',
      '· g       1/2',
      '',
      '7 of 14 steps',
    ]);
    expect(await lines(6)).toEqual(['✔ 3 done', '› d          1/2', '  300 hosts', '· 3 to come', '', '7 of 14 steps']);
  });

  test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 12, 15, 20])('fits %d lines of 20 columns, and ends with the total', async (height) => {
    const frame = await lines(height, 20);
    expect(frame.length).toBeLessThanOrEqual(height);
    expect(frame.filter((line) => line.length > 20)).toEqual([]);
    expect(frame.at(-1)).toBe('7 of 14 steps');
  });
});

describe('a display that fails', () => {
  const broken = (fault: Partial<Renderer>): { display: Renderer; said: () => string; faults: unknown[] } => {
    const out = new PassThrough();
    let text = '';
    out.on('data', (chunk: Buffer) => (text += chunk.toString()));
    const faults: unknown[] = [];
    const nothing: Renderer = { handle: () => {}, stopping: () => {}, settle: async () => {}, stop: async () => {} };
    const display = fallbackRenderer(
      { ...nothing, ...fault },
      { otherwise: plainRenderer(out, { verbose: false }), onFault: (error) => faults.push(error) },
    );
    return { display, said: () => text, faults };
  };
  const fault = new TypeError('cannot draw');

  test('is given up, and the run goes on with plain lines', async () => {
    const { display, said, faults } = broken({
      handle: () => {
        throw fault;
      },
    });
    display.handle({ code: 'step.failed', step: steps[0]!, message: 'the connection to a was lost', evidence: '' });
    display.handle({ code: 'warning', message: 'beware' });
    await display.stop();
    expect([said(), faults]).toEqual(['a | FAILED: the connection to a was lost\nwarning: beware\n', [fault]]);
  });

  test.each(['settle', 'stop'] as const)('when it is to %s does not hide the error of the run', async (what) => {
    const { display, faults } = broken({ [what]: async () => Promise.reject(fault) });
    await display[what]();
    expect(faults[0]).toBe(fault);
  });
});
