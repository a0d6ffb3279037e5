import type { Writable } from 'node:stream';
import type { EngineEvent, Stage } from '../../engine/events.ts';
import type { Plan } from '../../engine/plan.ts';
import { painter } from '../style.ts';
import { shown } from '../writer.ts';
import type { View } from './layout.ts';
import { redrawAreaOn } from './redraw-area.ts';
import { planProgress } from './plan-progress.ts';
import { runningSteps, stoppingText, type Renderer } from './renderer.ts';
import { briefProgress, gatherProgress, verifyProgress, type StageProgress } from './stages.ts';
import { showTaskList } from './task-list.ts';

const BRIEF_TITLES = { check: 'Checking', lock: 'Taking the locks' } as const;

/** Shows each stage of a run as a task list that is redrawn in place. */
export function terminalRenderer(out: Writable, options: { color: boolean }): Renderer {
  const paint = painter(options.color);
  const place = redrawAreaOn(out);
  const running = runningSteps();
  let verb = '';
  let hosts: readonly string[] = [];
  let plan: Plan | undefined;
  let current: { progress: StageProgress; controller: AbortController } | undefined;
  /** Lists are drawn one after the other; this resolves when the last has ended. */
  let drawing: Promise<void> = Promise.resolve();
  let stopping = false;
  /** Errors while drawing. The next call throws the first. */
  const faults: unknown[] = [];

  const progressOf = (stage: Stage, detail: string | undefined): StageProgress | undefined => {
    switch (stage) {
      case 'gather':
        return gatherProgress(hosts);
      case 'check':
      case 'lock':
        return briefProgress(detail === undefined ? BRIEF_TITLES[stage] : shown(capitalized(detail)));
      case 'plan':
        return undefined;
      case 'run':
        return plan && planProgress(plan);
      case 'verify':
        return verifyProgress({ reported: verb === 'verify' });
    }
  };

  const show = (progress: StageProgress | undefined): void => {
    current?.controller.abort();
    current = progress && { progress, controller: new AbortController() };
    if (!current) return;
    const { view, finalView } = current.progress;
    const { signal } = current.controller;
    const viewOrStopping = (): View => (stopping ? { ...view(), footer: [stoppingText(running.count())] } : view());
    drawing = drawing
      .then(() => showTaskList({ place, paint, view: viewOrStopping, finalView, signal }))
      .catch((error: unknown) => void faults.push(error));
  };

  const throwFault = (): void => {
    if (faults.length > 0) throw faults.splice(0)[0];
  };

  const close = async (): Promise<void> => {
    show(undefined);
    await drawing;
    throwFault();
  };

  return {
    handle(event: EngineEvent) {
      throwFault();
      running.handle(event);
      if (event.code === 'run.started') ({ verb, hosts } = event);
      else if (event.code === 'plan.made') ({ plan } = event);
      else if (event.code === 'warning')
        place.say(
          `${paint('yellow', 'warning')} ${event.host ? `${event.host}: ` : ''}${event.message}${event.hint ? paint('dim', ` (${event.hint})`) : ''}\n`,
        );
      if (event.code === 'stage') show(progressOf(event.stage, event.detail));
      else current?.progress.handle(event);
    },
    stopping() {
      stopping = true;
      if (!current) place.say(`${stoppingText(running.count())}\n`);
    },
    settle: close,
    stop: close,
  };
}

const capitalized = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);
