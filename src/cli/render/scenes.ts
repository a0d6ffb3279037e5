import { groupBy } from '../../base/group.ts';
import type { EngineEvent, StepName } from '../../engine/events.ts';
import { expectationOf } from '../../engine/expectation.ts';
import { hostsOf, type Plan } from '../../engine/plan.ts';
import { OPERATOR, type StepId } from '../../engine/step.ts';
import { roughly, seconds } from '../style.ts';
import { shown } from '../writer.ts';
import type { Board, Line } from './board.ts';
import type { Picture, Row } from './picture.ts';

/** What one stage of a run looks like. */
export interface Scene {
  handle(event: EngineEvent): void;
  /** `rows` are the lines that the scene has made, as they are now. */
  now(rows: readonly Row[]): Picture;
  /** What stays to be read when it is over. */
  last(rows: readonly Row[]): Picture;
}

const nothing: Picture = { rows: [], hosts: [], total: '' };

/** The whole seconds since a moment, in words. */
const since = (start: number): string => seconds(performance.now() - start).replace(/\.\d(?= s)/, '');

/** One line while something is under way; nothing stays of it. */
export function passing(board: Board, title: string): Scene {
  const start = performance.now();
  board.add('passing', title).begin();
  return {
    handle: () => {},
    now: (rows) => ({ ...nothing, rows: rows.map((row) => ({ ...row, note: performance.now() - start < 3_000 ? '' : since(start) })) }),
    last: () => nothing,
  };
}

/** Which hosts have not answered yet. `known`: those of a run that has started before. */
export function reading(board: Board, known: readonly string[]): Scene {
  const line = board.add('gather', 'Reading the hosts');
  let all = known;
  const heard = new Set<string>();
  line.begin();
  return {
    handle(event) {
      if (event.code === 'run.started') all = event.hosts;
      else if (event.code === 'host.gathered' || event.code === 'host.failed') heard.add(event.host);
      else return;
      const left = all.filter((host) => !heard.has(host));
      line.count = `${all.length - left.length}/${all.length}`;
      line.note = left.length === 0 || left.length > 3 ? '' : shown(`no answer yet from ${left.join(', ')}`);
      line.changed();
    },
    now: (rows) => ({ ...nothing, rows }),
    last: () => nothing,
  };
}

/** The checks of a verification, as they come. `reported`: all of them are told afterwards. */
export function verifying(board: Board, { reported }: { reported: boolean }): Scene {
  const start = performance.now();
  const passed = (rows: readonly Row[]): number => rows.filter(({ state }) => state === 'done').length;
  return {
    handle(event) {
      if (event.code === 'check.started') board.add(event.id, shown(event.title)).begin();
      if (event.code !== 'check.done') return;
      const line = board.line(event.id);
      if (!line) return;
      if (event.result !== 'pass') line.note = shown(event.message);
      line.end(event.ok ? (event.result === 'untried' ? 'unfinished' : 'done') : 'failed');
    },
    now: (rows) => ({
      ...nothing,
      rows,
      total: `${rows.filter(({ state }) => state !== 'running').length} of ${rows.length} checks after ${since(start)}`,
    }),
    last(rows) {
      if (reported || rows.length === 0) return nothing;
      const whole = passed(rows) === rows.length;
      const title = whole ? `${rows.length} checks passed` : `${passed(rows)} of ${rows.length} checks passed`;
      const summary: Row = { title, state: whole ? 'done' : 'unfinished', count: '', note: since(start) };
      return { ...nothing, rows: [...rows.filter(({ state }) => state === 'failed'), summary] };
    },
  };
}

/** Seconds for which the expectation is believed more than the run's own pace. */
const PATIENCE = 10;

interface Phase {
  line: Line;
  all: number;
  done: number;
  /** Failed, or not to come any more. */
  lost: number;
  problem: string;
  since: number | undefined;
  /** What is sent to hosts, in bytes, by host. */
  deliveries: Map<string, { sent: number; size: number }>;
}

/** The phases of a plan with how far each is, its hosts with what each does, and how long it goes on. */
export function working(board: Board, plan: Plan): Scene {
  const start = performance.now();
  const expected = expectationOf(plan);
  const steps = groupBy(plan.steps, ({ phase }) => phase);
  const phases = new Map(
    plan.phases.map(({ id, title }): [string, Phase] => {
      const all = steps.get(id)?.length ?? 0;
      const line = board.add(id, title);
      line.count = `0/${all}`;
      return [id, { line, all, done: 0, lost: 0, problem: '', since: undefined, deliveries: new Map() }];
    }),
  );
  const ended = new Set<string>();
  /** Hosts on which something failed: they do nothing more. */
  const stopped = new Set<string>();
  const active = new Map<string, Map<string, string>>([...hostsOf(plan), OPERATOR].map((host) => [host, new Map()]));
  const left = new Map([...groupBy(plan.steps, ({ host }) => host)].map(([host, own]) => [host, own.length]));

  const tell = (phase: Phase): void => {
    const { line, all, done, lost } = phase;
    line.count = `${done}/${all}`;
    line.note = phase.problem || noteOf(phase);
    if (done + lost < all) {
      if (phase.problem === '') line.changed();
      else line.failing();
    } else line.end(phase.problem !== '' ? 'failed' : done === all ? 'done' : 'unfinished');
  };
  const over = ({ id, host }: StepName): void => {
    active.get(host)?.delete(id);
    if (ended.has(id)) return;
    ended.add(id);
    left.set(host, (left.get(host) ?? 0) - 1);
  };

  const total = (): string => {
    const done = [...phases.values()].reduce((sum, phase) => sum + phase.done, 0);
    return `${done === plan.steps.length ? '' : `${done} of `}${plan.steps.length} steps`;
  };
  /** What is left of the expectation, at the pace that the run has had so far. */
  const remaining = (): string => {
    const rest = expected.left((id: StepId) => ended.has(id));
    const behind = expected.all - rest;
    const pace = ((performance.now() - start) / 1000 + PATIENCE) / (behind + PATIENCE);
    return rest === 0 ? '' : `, ${roughly(1000 * rest * pace)} left`;
  };
  const workOf = (host: string, doing: ReadonlyMap<string, string>): string => {
    if (doing.size > 0) return [...doing.values()].join('; ');
    if (stopped.has(host)) return 'stopped: a step failed';
    return (left.get(host) ?? 0) > 0 ? 'waiting for other hosts' : 'done';
  };
  const hosts = (): Picture['hosts'] =>
    [...active]
      .filter(([host, doing]) => host !== OPERATOR || doing.size > 0)
      .map(([host, doing]) => ({ name: host === OPERATOR ? 'here' : host, work: workOf(host, doing) }));

  return {
    handle(event) {
      if (event.code === 'delivery') {
        const phase = phases.get(event.phase);
        phase?.deliveries.set(event.host, event);
        if (phase) tell(phase);
        return;
      }
      if (!('step' in event)) return;
      const { step } = event;
      const phase = phases.get(step.phase);
      if (!phase) return;
      switch (event.code) {
        case 'step.started':
          phase.since ??= performance.now();
          phase.line.begin();
          active.get(step.host)?.set(step.id, shown(step.summary));
          break;
        case 'step.progress':
          if (event.text) active.get(step.host)?.set(step.id, shown(event.text));
          break;
        case 'step.done':
          over(step);
          phase.done += 1;
          break;
        case 'step.undone':
          phase.done -= 1;
          phase.lost += 1;
          break;
        case 'step.failed':
          over(step);
          phase.lost += 1;
          stopped.add(step.host);
          phase.problem ||= shown(event.message.split(/[^\w.-]+/).includes(step.host) ? event.message : `${step.host}: ${event.message}`);
          break;
        case 'step.skipped':
          over(step);
          phase.lost += 1;
          break;
      }
      tell(phase);
    },
    now: (rows) => ({ rows, hosts: hosts(), total: `${total()} after ${since(start)}${remaining()}` }),
    last: (rows) => ({
      rows: [...phases.values()].map(({ problem, since: begun, done }, i) => {
        const row = rows[i]!;
        if (problem !== '') return { ...row, state: 'failed' };
        if (row.state === 'done') return row;
        return { ...row, note: begun === undefined && done === 0 ? 'not begun' : 'not finished' };
      }),
      hosts: [],
      total: `${total()} in ${since(start)}`,
    }),
  };
}

/** Bytes while they are on their way; in the end how long it took, where that is worth a word. */
function noteOf({ deliveries, all, done, since: begun = performance.now() }: Phase): string {
  const sum = (key: 'sent' | 'size'): number => Math.round([...deliveries.values()].reduce((bytes, each) => bytes + each[key], 0) / 1e6);
  if (done < all) return deliveries.size === 0 ? '' : `${sum('sent')} of ${sum('size')} MB`;
  const took = performance.now() - begun;
  return [...(deliveries.size === 0 ? [] : [`${sum('size')} MB`]), ...(took < 1_000 ? [] : [seconds(took)])].join(' in ');
}
