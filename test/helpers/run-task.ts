import { systemClock, type Clock } from '../../src/base/clock.ts';
import type { Action } from '../../src/engine/step.ts';
import type { Context } from '../../src/phases/context/context.ts';
import { taskHandlers } from '../../src/phases/context/tasks.ts';
import type { Runner } from '../../src/remote/runner.ts';

export interface TaskRun {
  context: Context;
  runner: Runner;
  /** Called in each pause of the task: what kubelets and controllers do meanwhile. */
  meanwhile?(): Promise<unknown>;
  /** A pause takes no real time, and counts as this many times its length. Default: 1. */
  speed?: number;
  progress?(text: string): void;
  signal?: AbortSignal;
}

/** Runs the action of an API task as the engine does. */
export function runTask(action: Action, run: TaskRun): Promise<void> {
  if (action.kind !== 'local') throw new Error(`not a task: ${action.kind}`);
  const { context, runner, meanwhile, speed = 1, progress = () => {}, signal = new AbortController().signal } = run;
  let skipped = 0;
  const clock: Clock = {
    now: () => systemClock.now() + skipped,
    async sleep(ms, stop) {
      skipped += speed * ms;
      if (ms > 0) await meanwhile?.();
      await systemClock.sleep(0, stop);
    },
  };
  const handler = taskHandlers(context, clock)[action.task]!;
  return handler(action.parameters, { connect: async () => runner, each: action.each ?? [], progress, warn: () => {}, signal });
}
