import { PassThrough } from 'node:stream';
import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { upgrade } from '../../../playbooks/upgrade.ts';
import { PLAN_WIDTH, planText } from '../../../src/cli/result/plan-text.ts';
import { guarded } from '../../../src/cli/writer.ts';
import { makePlan, type Plan } from '../../../src/engine/plan.ts';
import { estimateDuration } from '../../../src/engine/expectation.ts';
import type { HostState } from '../../../src/engine/state.ts';
import type { Step } from '../../../src/engine/step.ts';
import { stepOf } from '../../helpers/spelt.ts';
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

describe('a plan lists one change a line, by host group', () => {
  test.each([40, 80])('on bare hosts, at %d columns', (columns) => {
    const said = at(columns, text(samplePlan()));
    expect(Math.max(...said.split('\n').map((line) => line.length))).toBeLessThanOrEqual(columns);
    expect(said).toMatchSnapshot();
  });

  test('on a cluster that serves, with what is restarted and why', () => {
    const { states } = installed(contextOf(''));
    const { context } = installed(contextOf('  components: { kubelet: { args: { v: 3 } } }'));
    const plan = makePlan(apply, { ...context, states }, states);
    const said = text(plan);
    expect(said).toContain('On cp-1, w-1 and w-2:\n  ~ restart kubelet (new settings)\n\nRolling update (each batch must be healthy');
    expect(said).toContain('\nPlan: 0 to add, 3 to change, 0 to delete; restarts kubelet.\n');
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

const script = (host: string, summary: string, rest: Partial<Pick<Step, 'deletes' | 'change' | 'concerns'>> = {}): Step =>
  stepOf({
    id: `${host}/p/${summary}`,
    host,
    phase: 'p',
    summary,
    reason: 'to be done',
    lane: 'main',
    action: { kind: 'script', script: ':' },
    ...rest,
  });
const planOf = (steps: Step[]): Plan => ({ digest: '', phases: [], steps });

test('an API task is listed and counted like a script', () => {
  const scripts = ['cordon and drain w-1', 'delete the node w-1', 'restart cluster services'].map((summary) => script('cp-1', summary));
  const tasks = scripts.map((step): Step => ({ ...step, action: { kind: 'local', task: 'any', parameters: {} } }));
  expect(text(planOf(tasks))).toContain('Plan: 0 to add, 2 to change, 1 to delete; restarts the services listed above.');
  expect(text(planOf(tasks))).toContain('On cp-1:\n  ~ cordon and drain w-1\n  ~ restart cluster services\n  - delete the node w-1\n');
});

test('the totals count a removal once, or by the objects that it deletes, and mention restarts by scripts', () => {
  const steps = [
    script('cp-1', 'remove metrics-server'),
    script('cp-1', 'delete 2 objects', { deletes: [{ what: 'Job a' }, { what: 'Job b' }] }),
    script('cp-1', 'restart cluster services'),
  ];
  const said = text(planOf(steps));
  expect(said).toContain('On cp-1:\n  ~ restart cluster services\n  - remove metrics-server\n  - delete 2 objects\n');
  expect(said).toContain('Plan: 0 to add, 1 to change, 3 to delete; restarts the services listed above.');
});

describe('a plan for 300 hosts', () => {
  const hosts = Array.from({ length: 300 }, (_, i) => `w-${i + 1}`);
  const updates = hosts.map((host) => script(host, 'reload the API endpoint', { change: `${host}/node` }));
  const plan = planOf([
    ...hosts.map((host) => script('cp-1', `cordon and drain ${host}`, { concerns: host })),
    script('cp-1', `allow ${hosts.join(', ')} to rejoin after removal`),
    ...updates.map((step, i) => ({ ...step, needs: i === 0 ? [] : [updates[i - 1]!.id] })),
  ]);

  test('has one line for a change that is repeated for each host, and counts the batches', () => {
    const said = text(plan);
    expect(said).toContain('On 300 hosts (w-1, w-2, w-3, w-4, w-5, ...):\n  ~ reload the API endpoint\n');
    expect(said).toContain('On cp-1:\n  ~ cordon and drain 300 hosts (w-1, w-2, w-3, w-4, w-5, ...)\n');
    expect(said).toContain('  node: w-1, then w-2, then 298 more hosts in 298 batches\n');
    expect(said).toContain('601 to change');
  });

  test.each([false, true])('has no overlong line (details: %s)', (details) => {
    const lines = text(plan, details).split('\n');
    expect(lines.filter((line) => line.length > PLAN_WIDTH)).toEqual([]);
  });
});

describe('how long a plan takes', () => {
  const plan = makePlan(apply, contextOf(), {});

  test('does not grow with hosts that work side by side', () => {
    const alone = { ...plan, steps: plan.steps.filter(({ host }) => host !== 'w-2').map((step) => ({ ...step, needs: [] })) };
    const all = { ...plan, steps: plan.steps.map((step) => ({ ...step, needs: [] })) };
    expect(estimateDuration(all).all).toBeCloseTo(estimateDuration(alone).all);
  });

  test('is less with every step that has ended, and nothing in the end', () => {
    const { all, left } = estimateDuration(plan);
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
