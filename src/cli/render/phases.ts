import type { Writable } from 'node:stream';
import { groupBy } from '../../base/group.ts';
import { andMore, count } from '../../base/words.ts';
import type { EngineEvent, StepName } from '../../engine/events.ts';
import type { Plan } from '../../engine/plan.ts';
import { cut, seconds } from '../style.ts';
import { shown } from '../writer.ts';
import { plainRenderer } from './plain.ts';
import type { Renderer } from './renderer.ts';

/** How often a long stage reports that it is still running. CI systems cancel jobs that stay silent for minutes. */
export const HEARTBEAT_MS = 30_000;
/** How much of a running step's description a heartbeat shows. */
const ACTIVITY_WIDTH = 100;

interface Phase {
  title: string;
  steps: number;
  done: number;
  startedAt?: number;
}

/** One line for each finished phase, for CI logs. Failures, rollbacks, warnings and checks are printed as `plainRenderer` prints them. */
export function phaseRenderer(out: Writable): Renderer {
  const plain = plainRenderer(out, { verbose: false });
  let phases = new Map<string, Phase>();
  /** What each running step or check is doing, oldest first. */
  const activities = new Map<string, string>();
  const completed = new Set<string>();
  let stageStartedAt = performance.now();
  let heartbeat: NodeJS.Timeout | undefined;

  const beat = (): void => {
    const steps = [...phases.values()].reduce((sum, phase) => sum + phase.steps, 0);
    const parts = [
      ...(completed.size < steps ? [`${completed.size} of ${count(steps, 'step')} done`] : []),
      ...(activities.size > 0 ? [andMore([...activities.values()], 1)] : []),
    ];
    if (parts.length > 0) out.write(`still running after ${seconds(performance.now() - stageStartedAt)}: ${parts.join('; ')}\n`);
  };
  const pause = (): void => {
    clearInterval(heartbeat);
    heartbeat = undefined;
  };
  const begin = (id: string, activity: string): void => {
    // Redacted first: a secret that is cut in half would not be recognized.
    activities.set(id, cut(shown(activity), ACTIVITY_WIDTH));
    heartbeat ??= setInterval(beat, HEARTBEAT_MS).unref();
  };
  const complete = (step: StepName): void => {
    activities.delete(step.id);
    completed.add(step.id);
    const phase = phases.get(step.phase);
    if (phase === undefined || ++phase.done < phase.steps) return;
    const ms = performance.now() - (phase.startedAt ?? performance.now());
    out.write(`${phase.title}: done (${count(phase.steps, 'step')}, ${seconds(ms)})\n`);
  };

  const track = (event: EngineEvent): void => {
    const phase = 'step' in event ? phases.get(event.step.phase) : undefined;
    switch (event.code) {
      case 'plan.made':
        phases = phasesOf(event.plan);
        completed.clear();
        break;
      case 'stage':
        pause();
        stageStartedAt = performance.now();
        break;
      case 'step.started':
        if (phase) phase.startedAt ??= performance.now();
        begin(event.step.id, `${event.step.host}: ${event.step.summary}`);
        break;
      case 'step.progress':
        if (event.text) begin(event.step.id, `${event.step.host}: ${event.text}`);
        break;
      case 'step.done':
        complete(event.step);
        break;
      case 'step.undone':
        if (completed.delete(event.step.id) && phase) phase.done -= 1;
        break;
      case 'step.failed':
        activities.delete(event.step.id);
        break;
      case 'check.started':
        begin(event.id, `checking "${event.title}"`);
        break;
      case 'check.done':
        activities.delete(event.id);
        break;
      default:
    }
  };

  return {
    handle(event) {
      track(event);
      if (event.code !== 'step.done' && event.code !== 'step.progress') plain.handle(event);
    },
    stopping: plain.stopping,
    settle: async () => pause(),
    async stop() {
      pause();
      for (const { title, steps, done, startedAt } of phases.values())
        if (startedAt !== undefined && done < steps) out.write(`${title}: not finished (${done} of ${count(steps, 'step')})\n`);
      phases.clear();
    },
  };
}

function phasesOf({ phases, steps }: Plan): Map<string, Phase> {
  const byPhase = groupBy(steps, ({ phase }) => phase);
  return new Map(phases.map(({ id, title }) => [id, { title, steps: byPhase.get(id)?.length ?? 0, done: 0 }]));
}
