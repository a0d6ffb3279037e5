import type { EngineEvent } from '../../engine/events.ts';
import { seconds } from '../style.ts';
import { shown } from '../writer.ts';
import type { TaskStatus, View } from './layout.ts';

/** Derives the tasks of one stage of a run from the engine's events. */
export interface StageProgress {
  handle(event: EngineEvent): void;
  view(): View;
  /** What stays on the screen when the stage ends. */
  finalView(): View;
}

const EMPTY: View = { tasks: [], footer: [] };

/** The whole seconds since a moment, as text. */
export const since = (start: number): string => seconds(performance.now() - start).replace(/\.\d(?= s)/, '');

/** A single task, which disappears when the stage ends. */
export function briefProgress(title: string): StageProgress {
  const start = performance.now();
  return {
    handle: () => {},
    view: () => ({
      ...EMPTY,
      tasks: [{ title, state: 'running', count: '', note: performance.now() - start < 3_000 ? '' : since(start) }],
    }),
    finalView: () => EMPTY,
  };
}

/** Counts the hosts that have responded, and names the last few that have not. */
export function gatherProgress(knownHosts: readonly string[]): StageProgress {
  let hosts = knownHosts;
  const responded = new Set<string>();
  return {
    handle(event) {
      if (event.code === 'run.started') ({ hosts } = event);
      else if (event.code === 'host.gathered' || event.code === 'host.failed') responded.add(event.host);
    },
    view() {
      const pending = hosts.filter((host) => !responded.has(host));
      const count = hosts.length === 0 ? '' : `${hosts.length - pending.length}/${hosts.length}`;
      const note = pending.length === 0 || pending.length > 3 ? '' : shown(`no answer yet from ${pending.join(', ')}`);
      return { ...EMPTY, tasks: [{ title: 'Reading the hosts', state: 'running', count, note }] };
    },
    finalView: () => EMPTY,
  };
}

/** One task for each check. Failures and a summary stay on the screen, unless the command prints a full report. */
export function verifyProgress({ reported }: { reported: boolean }): StageProgress {
  const start = performance.now();
  const checks = new Map<string, TaskStatus>();
  const inState = (state: TaskStatus['state']): TaskStatus[] => [...checks.values()].filter((check) => check.state === state);
  return {
    handle(event) {
      if (event.code === 'check.started') checks.set(event.id, { title: shown(event.title), state: 'running', count: '', note: '' });
      if (event.code !== 'check.done') return;
      const state = !event.ok ? 'failed' : event.result === 'untried' ? 'unfinished' : 'done';
      checks.set(event.id, { title: shown(event.title), state, count: '', note: event.result === 'pass' ? '' : shown(event.message) });
    },
    view: () => ({
      tasks: [...checks.values()],
      footer: [`${checks.size - inState('running').length} of ${checks.size} checks after ${since(start)}`],
    }),
    finalView() {
      if (reported || checks.size === 0) return EMPTY;
      const passed = inState('done').length;
      const allPassed = passed === checks.size;
      const title = `${allPassed ? '' : `${passed} of `}${checks.size} checks passed`;
      return {
        ...EMPTY,
        tasks: [...inState('failed'), { title, state: allPassed ? 'done' : 'unfinished', count: '', note: since(start) }],
      };
    },
  };
}
