import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { HEARTBEAT_MS, phaseRenderer } from '../../../src/cli/render/phases.ts';
import type { Renderer } from '../../../src/cli/render/renderer.ts';
import { nameOf } from '../../../src/engine/events.ts';
import type { Step } from '../../../src/engine/step.ts';
import { samplePlan } from '../../helpers/sample-plan.ts';

const plan = samplePlan();
const etcd = plan.steps.find(({ summary }) => summary === 'start etcd.service')!;

let out: PassThrough;
let renderer: Renderer;
/** The lines printed since the last call. */
const printed = (): string[] =>
  String(out.read() ?? '')
    .split('\n')
    .slice(0, -1);
const start = (step: Step): void => renderer.handle({ code: 'step.started', step: nameOf(step) });
function run(step: Step): void {
  start(step);
  renderer.handle({ code: 'step.progress', step: nameOf(step), text: 'halfway' });
  renderer.handle({ code: 'step.done', step: nameOf(step), ms: 0 });
}

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['nextTick'] });
  out = new PassThrough();
  renderer = phaseRenderer(out);
  renderer.handle({ code: 'plan.made', plan });
  renderer.handle({ code: 'stage', stage: 'run' });
  printed();
});
afterEach(() => void jest.useRealTimers());

test('a successful installation prints one line for each phase', async () => {
  plan.steps.forEach(run);
  await renderer.stop();
  const lines = printed();
  expect(lines.map((line) => line.split(': done (')[0])).toEqual(plan.phases.map(({ title }) => title));
  expect(lines[0]).toBe('Issue certificates: done (3 steps, 0.0 s)');
});

test('warnings, failures and rollbacks are printed, and their phase is reported as not finished', async () => {
  const next = plan.steps[plan.steps.indexOf(etcd) + 1]!;
  run(etcd);
  renderer.handle({ code: 'warning', host: 'w-1', message: 'its clock is behind' });
  renderer.handle({ code: 'step.undone', step: nameOf(etcd) });
  renderer.handle({ code: 'step.failed', step: nameOf(next), message: 'could not write', evidence: '' });
  await renderer.stop();
  expect(printed()).toEqual([
    'warning: w-1: its clock is behind',
    'cp-1 | start etcd.service: rolled back',
    'cp-1 | FAILED: could not write',
    'Control plane: not finished (0 of 8 steps)',
  ]);
});

test('a long step is reported at every heartbeat, with its latest progress', () => {
  run(plan.steps[0]!);
  start(etcd);
  jest.advanceTimersByTime(HEARTBEAT_MS);
  renderer.handle({ code: 'step.progress', step: nameOf(etcd), text: 'replaying the log' });
  start(plan.steps[1]!);
  jest.advanceTimersByTime(HEARTBEAT_MS);
  expect(printed()).toEqual([
    'still running after 30.0 s: 1 of 84 steps done; cp-1: start etcd.service',
    'still running after 1 min 0 s: 1 of 84 steps done; cp-1: replaying the log and 1 more',
  ]);
});

test('a long check is reported too', () => {
  plan.steps.forEach(run);
  renderer.handle({ code: 'stage', stage: 'verify' });
  printed();
  renderer.handle({ code: 'check.started', id: 'nodes', title: 'Every node is Ready' });
  jest.advanceTimersByTime(HEARTBEAT_MS);
  expect(printed()).toEqual(['still running after 30.0 s: checking "Every node is Ready"']);
});

test.each(['settle', 'stop'] as const)('no heartbeat follows %s', async (end) => {
  start(etcd);
  await renderer[end]();
  printed();
  jest.advanceTimersByTime(HEARTBEAT_MS);
  expect(printed()).toEqual([]);
});
