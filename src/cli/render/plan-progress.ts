import { groupBy } from '../../base/group.ts';
import { andMore, count } from '../../base/words.ts';
import type { EngineEvent, StepName } from '../../engine/events.ts';
import { estimateDuration } from '../../engine/expectation.ts';
import { hostsOf, type Plan } from '../../engine/plan.ts';
import { OPERATOR } from '../../engine/step.ts';
import { roughly, seconds } from '../style.ts';
import { shown } from '../writer.ts';
import type { TaskStatus } from './layout.ts';
import { since, type StageProgress } from './stages.ts';

/** For this many seconds, the plan's estimate counts more than the pace of the run. */
const ESTIMATE_WEIGHT = 10;
/** How many hosts a footer line names. */
const NAMED_HOSTS = 3;

interface Phase {
  title: string;
  steps: number;
  done: number;
  /** Steps that failed, were skipped or were rolled back. */
  lost: number;
  /** The first error. */
  problem: string;
  startedAt?: number;
  endedAt?: number;
  /** By step id. */
  running: Map<string, { host: string; work: string }>;
  /** Bytes, by host. */
  deliveries: Map<string, { sent: number; size: number }>;
}

/** One task for each phase of a plan, with the hosts that are working on it, and an estimate of the remaining time. */
export function planProgress(plan: Plan): StageProgress {
  const start = performance.now();
  const stepsByPhase = groupBy(plan.steps, ({ phase }) => phase);
  const phases = new Map(
    plan.phases.map(({ id, title }): [string, Phase] => [
      id,
      { title, steps: stepsByPhase.get(id)?.length ?? 0, done: 0, lost: 0, problem: '', running: new Map(), deliveries: new Map() },
    ]),
  );
  const hosts = hostsOf(plan);
  const pendingSteps = new Map([...groupBy(plan.steps, ({ host }) => host)].map(([host, steps]) => [host, steps.length]));
  const endedSteps = new Set<string>();
  const failedHosts = new Set<string>();

  const endStep = (phase: Phase, { id, host }: StepName): void => {
    phase.running.delete(id);
    phase.endedAt = performance.now();
    if (endedSteps.has(id)) return;
    endedSteps.add(id);
    pendingSteps.set(host, (pendingSteps.get(host) ?? 0) - 1);
  };

  const handle = (event: EngineEvent): void => {
    if (event.code === 'delivery') phases.get(event.phase)?.deliveries.set(event.host, event);
    if (!('step' in event)) return;
    const { step } = event;
    const phase = phases.get(step.phase);
    if (!phase) return;
    switch (event.code) {
      case 'step.started':
        phase.startedAt ??= performance.now();
        phase.running.set(step.id, { host: step.host, work: shown(step.summary) });
        break;
      case 'step.progress':
        if (event.text) phase.running.set(step.id, { host: step.host, work: shown(event.text) });
        break;
      case 'step.done':
        endStep(phase, step);
        phase.done += 1;
        break;
      case 'step.undone':
        phase.done -= 1;
        phase.lost += 1;
        break;
      case 'step.failed':
        endStep(phase, step);
        phase.lost += 1;
        failedHosts.add(step.host);
        phase.problem ||= shown(event.message.split(/[^\w.-]+/).includes(step.host) ? event.message : `${step.host}: ${event.message}`);
        break;
      case 'step.skipped':
        endStep(phase, step);
        phase.lost += 1;
        break;
    }
  };

  const stepCount = (): string => {
    const done = [...phases.values()].reduce((sum, phase) => sum + phase.done, 0);
    return `${done === plan.steps.length ? '' : `${done} of `}${plan.steps.length} steps`;
  };

  const estimate = estimateDuration(plan);
  const timeLeft = (): string => {
    const left = estimate.left((id) => endedSteps.has(id));
    const pace = ((performance.now() - start) / 1000 + ESTIMATE_WEIGHT) / (estimate.all - left + ESTIMATE_WEIGHT);
    return left === 0 ? '' : `, ${roughly(1000 * left * pace)} left`;
  };

  /** The hosts that appear below no phase, although they have not finished. */
  const idleHostLines = (): string[] => {
    const busy = new Set([...phases.values()].flatMap(({ running }) => [...running.values()].map(({ host }) => host)));
    const idle = hosts.filter((host) => !busy.has(host));
    const groups = {
      'stopped after a failure': idle.filter((host) => failedHosts.has(host)),
      'waiting for others': idle.filter((host) => !failedHosts.has(host) && (pendingSteps.get(host) ?? 0) > 0),
    };
    return Object.entries(groups).flatMap(([label, names]) =>
      names.length === 0 ? [] : [shown(`${count(names.length, 'host')} ${label}: ${andMore(names, NAMED_HOSTS)}`)],
    );
  };

  return {
    handle,
    view: () => ({
      tasks: [...phases.values()].map(statusOf),
      footer: [...idleHostLines(), `${stepCount()} after ${since(start)}${timeLeft()}`],
    }),
    finalView: () => ({ tasks: [...phases.values()].map(finalStatusOf), footer: [`${stepCount()} in ${since(start)}`] }),
  };
}

function statusOf(phase: Phase): TaskStatus {
  const hosts = [...groupBy([...phase.running.values()], ({ host }) => host)].map(([host, steps]) => ({
    name: host === OPERATOR ? 'here' : host,
    work: steps.map(({ work }) => work).join('; '),
  }));
  return { title: phase.title, state: stateOf(phase), count: `${phase.done}/${phase.steps}`, note: phase.problem || noteOf(phase), hosts };
}

function finalStatusOf(phase: Phase): TaskStatus {
  const status = { ...statusOf(phase), hosts: [] };
  if (status.state === 'done' || status.state === 'failed') return status;
  const note = phase.startedAt === undefined && phase.done === 0 ? 'not begun' : 'not finished';
  return { ...status, state: status.state === 'running' ? 'unfinished' : status.state, note };
}

function stateOf({ steps, done, lost, problem, startedAt }: Phase): TaskStatus['state'] {
  if (problem !== '') return 'failed';
  if (done + lost >= steps) return done === steps ? 'done' : 'unfinished';
  return startedAt === undefined ? 'waiting' : 'running';
}

/** The bytes sent so far; for a completed phase, their total and a duration of a second or more. */
function noteOf({ deliveries, steps, done, endedAt = 0, startedAt = endedAt }: Phase): string {
  const megabytes = (key: 'sent' | 'size'): number => Math.round([...deliveries.values()].reduce((sum, each) => sum + each[key], 0) / 1e6);
  if (done < steps) return deliveries.size === 0 ? '' : `${megabytes('sent')} of ${megabytes('size')} MB`;
  const ms = endedAt - startedAt;
  return [...(deliveries.size === 0 ? [] : [`${megabytes('size')} MB`]), ...(ms < 1_000 ? [] : [seconds(ms)])].join(' in ');
}
