import type { Clock } from '../../base/clock.ts';
import type { LocalAction } from '../../engine/step.ts';
import type { Kube } from '../../kube/client.ts';
import type { Runner } from '../../remote/runner.ts';
import type { Context } from '../context/context.ts';

/** What a task works with. */
export interface TaskTools {
  /** The API, through the control plane that the step names as its host. */
  kube: Kube;
  /** That control plane. */
  runner: Runner;
  /** What the plan was made from. Secret or large inputs come from here, because parameters are saved with the plan. */
  context: Context;
  /** The hosts of the action's `each` on which no prerequisite has failed. */
  each: readonly string[];
  /** Shows a line while the task runs. */
  progress(text: string): void;
  warn(message: string, hint: string): void;
  /** Aborted by Ctrl-C. A task that waits should then throw ABORTED; it must be safe to run again. */
  signal: AbortSignal;
  clock: Clock;
}

/** Work on the Kubernetes API that runs on the operator's machine. Every task is listed in phases/context/tasks.ts. */
export interface ApiTask<P> {
  name: string;
  run(parameters: P, tools: TaskTools): Promise<void>;
  /** The action of a step whose host is a control plane. */
  action(parameters: P, options?: Pick<LocalAction, 'done' | 'each'>): LocalAction;
}

export function apiTask<P>(name: string, run: ApiTask<P>['run']): ApiTask<P> {
  return { name, run, action: (parameters, options) => ({ kind: 'local', task: name, parameters, ...options }) };
}
