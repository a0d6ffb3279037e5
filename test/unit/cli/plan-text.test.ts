import { PassThrough } from 'node:stream';
import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { upgrade } from '../../../playbooks/upgrade.ts';
import { planText } from '../../../src/cli/result/plan-text.ts';
import { guarded } from '../../../src/cli/writer.ts';
import { makePlan, type Plan } from '../../../src/engine/plan.ts';
import { expectationOf } from '../../../src/engine/expectation.ts';
import type { HostState } from '../../../src/engine/state.ts';
import { contextOf } from '../phases/context.ts';
import { samplePlan } from '../../helpers/sample-plan.ts';
import { going } from '../phases/going.ts';
import { installed } from '../phases/installed.ts';

const text = (plan: Plan, details = false): string => planText(plan, { paint: (_, words) => words, details, next: 'slipway apply' });

/** What a terminal of so many columns is given. */
function at(columns: number, words: string): string {
  const stream = Object.assign(new PassThrough(), { isTTY: true, columns, rows: 24 });
  let said = '';
  stream.on('data', (chunk: Buffer) => (said += chunk.toString()));
  guarded(stream).write(words);
  return `\n${said}\n`;
}

describe('a plan begins with what it comes to', () => {
  test.each([60, 80, 200])('on bare hosts, at %d columns', (columns) => {
    const said = at(columns, text(samplePlan()));
    expect(Math.max(...said.split('\n').map((line) => line.length))).toBeLessThanOrEqual(columns);
    expect(said).toMatchSnapshot();
  });

  test('on a cluster that serves, with what is restarted and why', () => {
    const { states } = installed(contextOf(''));
    const { context } = installed(contextOf('  components: { kubelet: { args: { v: 3 } } }'));
    const plan = makePlan(apply, { ...context, states }, states);
    const said = text(plan);
    expect(said).toContain(
      '\n  restart   cp-1, w-1 and w-2: kubelet\u00a0(new\u00a0settings)\n\nRolling update (each batch must be healthy',
    );
    expect(said).toMatch(/\nnext: slipway apply$/);
    expect(text(plan, true)).toContain('restart kubelet.service (new settings)');
  });

  test('with the files of hosts that get nothing else', () => {
    const { context, states } = installed(contextOf(''));
    const opened = (host: string, isOpen: (path: string) => boolean): HostState => {
      const files = Object.entries(states[host]!.files).map(([path, file]) => [path, isOpen(path) ? { ...file, mode: '0666' } : file]);
      return { ...states[host]!, files: Object.fromEntries(files) as HostState['files'] };
    };
    const now = {
      ...states,
      'cp-1': opened('cp-1', (path) => path.startsWith('/var/lib/slipway/')),
      'w-1': opened('w-1', (path) => path.endsWith('/state.json')),
    };
    expect(text(makePlan(apply, { ...context, states: now }, now))).toMatchSnapshot();
  });

  test('and names versions where one follows another', () => {
    const context = going('1.36.3', '1.37.2');
    const said = at(200, text(makePlan(upgrade, context, context.states)));
    expect(said).toContain('kubelet (1.36.3 -> 1.37.2)');
    expect(said).not.toContain('runs with other settings');
  });
});

test.each([false, true])('a plan lists its deletions in a section of their own (details: %s)', (details) => {
  const plan = samplePlan();
  const deletes = [
    { what: 'Namespace shop, with everything in it' },
    { what: 'etcd data', host: 'cp-1' },
    { what: 'etcd data', host: 'cp-2' },
  ];
  expect(text({ ...plan, steps: [{ ...plan.steps[0]!, deletes }] }, details)).toContain(
    '\n\nThis plan deletes:\n  - Namespace shop, with everything in it\n  - cp-1 and cp-2: etcd data\n\n',
  );
  expect(text(plan, details)).not.toContain('This plan deletes');
});

describe('how long a plan takes', () => {
  const plan = makePlan(apply, contextOf(), {});

  test('does not grow with hosts that work side by side', () => {
    const alone = { ...plan, steps: plan.steps.filter(({ host }) => host !== 'w-2').map((step) => ({ ...step, needs: [] })) };
    const all = { ...plan, steps: plan.steps.map((step) => ({ ...step, needs: [] })) };
    expect(expectationOf(all).all).toBeCloseTo(expectationOf(alone).all);
  });

  test('is less with every step that has ended, and nothing in the end', () => {
    const { all, left } = expectationOf(plan);
    const ended = new Set<string>();
    let before = all;
    for (const { id } of plan.steps) {
      ended.add(id);
      const now = left((one) => ended.has(one));
      expect(now).toBeLessThanOrEqual(before);
      before = now;
    }
    expect(before).toBe(0);
  });
});
