import { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  DefaultRenderer,
  Listr,
  ListrDefaultRendererLogLevels as Level,
  ListrTaskState,
  type ListrDefaultRendererOptions,
  type ListrTask,
} from 'listr2';
import type { Paint } from '../style.ts';
import { icon, layOut, type TaskText, type View } from './layout.ts';
import type { Place } from './redraw-area.ts';

/** Frames are drawn on a timer, so their cost does not grow with the number of events. */
const FRAME_MS = 100;

const STATES = {
  waiting: ListrTaskState.WAITING,
  running: ListrTaskState.STARTED,
  done: ListrTaskState.COMPLETED,
  failed: ListrTaskState.FAILED,
  unfinished: ListrTaskState.SKIPPED,
} as const;

/**
 * listr2's default renderer without its terminal output, which assumes standard output, holds back warnings until the list ends, and leaves
 * fragments when the window shrinks. Frames go to a `Place` instead.
 */
class FrameRenderer extends DefaultRenderer {
  /** listr2 tests standard output for a terminal, but the list is drawn on standard error. */
  static override nonTTY = true;
  static override rendererOptions: ListrDefaultRendererOptions & { onRender?: (frame: () => string) => void };

  constructor(...args: ConstructorParameters<typeof DefaultRenderer>) {
    super(...args);
    (args[1] as typeof FrameRenderer.rendererOptions).onRender?.(() => this.create());
  }

  override async render(): Promise<void> {}
  override end(): void {}

  /** Texts already fit the terminal. An empty one hides its task. */
  protected override format(text: string, mark: string, level: number): string[] {
    return text === '' ? [] : text.split('\n').map((line) => `${'  '.repeat(level)}${mark ? `${mark} ` : ''}${line}`);
  }
}

interface RunningList {
  size: number;
  /** Updates the tasks and returns the lines that listr2 renders for them. */
  render(texts: readonly TaskText[]): string[];
  end(): Promise<unknown>;
}

/** Runs one listr2 task for each text. Tasks stay open until the list ends, because a completed phase can still be rolled back. */
async function runList(texts: readonly TaskText[], paint: Paint): Promise<RunningList> {
  const updates = new EventEmitter<{ texts: [readonly TaskText[]]; end: [] }>().setMaxListeners(0);
  let frame!: () => string;
  let allStarted!: () => void;
  const started = new Promise<void>((resolve) => (allStarted = resolve));
  const tasks = texts.map(({ title }, index): ListrTask<unknown, typeof FrameRenderer> => ({
    title,
    // A failed phase keeps showing the hosts that still work on it.
    rendererOptions: { persistentOutput: true },
    task(_, task) {
      updates.on('texts', (current) => {
        const { title, output, state } = current[index]!;
        task.title = title;
        task.output = output;
        task.task.state$ = STATES[state];
      });
      if (updates.listenerCount('texts') === texts.length) allStarted();
      return new Promise<void>((resolve) => updates.once('end', resolve));
    },
  }));
  const finished = new Listr<unknown, typeof FrameRenderer>(tasks, {
    concurrent: true,
    exitOnError: false,
    // listr2's handler would exit at once, with the hosts' locks still held.
    registerSignalListeners: false,
    renderer: FrameRenderer,
    rendererOptions: { ...styleOf(paint), onRender: (create) => (frame = create) },
  }).run();
  await Promise.race([started, finished]);
  // The renderer subscribes to a task's output when it first renders the task.
  frame();
  return {
    size: texts.length,
    render(current) {
      updates.emit('texts', current);
      return frame().split('\n').filter(Boolean);
    },
    end() {
      updates.emit('end');
      return finished;
    },
  };
}

/** Slipway's icons and colors, which follow `--no-color`. */
function styleOf(paint: Paint): ListrDefaultRendererOptions {
  const icons = {
    [Level.WAITING]: icon('waiting', paint),
    [Level.PENDING]: icon('running', paint),
    [Level.COMPLETED]: icon('done', paint),
    [Level.FAILED]: icon('failed', paint),
    [Level.SKIPPED_WITH_COLLAPSE]: icon('unfinished', paint),
    [Level.OUTPUT]: '',
  };
  return { lazy: true, icon: icons, color: Object.fromEntries(Object.keys(icons).map((level) => [level, undefined])) };
}

export interface TaskListOptions {
  place: Place;
  paint: Paint;
  /** The current state, read once for each frame. */
  view: () => View;
  /** What stays on the screen. */
  finalView: () => View;
  /** Ends the list. */
  signal: AbortSignal;
}

/** Draws a task list until the signal is aborted, and resolves after its last frame. */
export async function showTaskList({ place, paint, view, finalView, signal }: TaskListOptions): Promise<void> {
  let list: RunningList | undefined;
  const draw = async (current: View, isFinal: boolean): Promise<void> => {
    const { tasks, footer } = layOut(current, { ...place.size(), isFinal }, paint);
    // A running list cannot grow, so it is replaced when a task is added.
    if (list?.size !== tasks.length) {
      await list?.end();
      list = await runList(tasks, paint);
    }
    const lines = [...list.render(tasks), ...footer];
    place.draw(isFinal ? lines : lines.slice(-place.size().rows));
  };
  try {
    while (!signal.aborted) {
      await draw(view(), false);
      await sleep(FRAME_MS, undefined, { signal, ref: false }).catch(() => undefined);
    }
    await draw(finalView(), true);
  } finally {
    place.leave();
    await list?.end();
  }
}
