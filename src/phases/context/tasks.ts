import type { Clock } from '../../base/clock.ts';
import type { LocalHandler } from '../../engine/materials.ts';
import { kubeOn } from '../../kube/client.ts';
import { addonTasks } from '../addons/tasks.ts';
import type { ApiTask } from '../steps/api-task.ts';
import { clusterTasks } from '../tasks/index.ts';
import type { Context } from './context.ts';

const tasks: readonly ApiTask<never>[] = [...clusterTasks, ...addonTasks];

/** The engine's handlers of all API tasks, by name. */
export function taskHandlers(context: Context, clock: Clock): Record<string, LocalHandler> {
  const handlerOf =
    (task: ApiTask<never>): LocalHandler =>
    async (parameters, { connect, ...tools }) => {
      const runner = await connect();
      await task.run(parameters as never, { ...tools, kube: kubeOn(runner), runner, context, clock });
    };
  return Object.fromEntries(tasks.map((task) => [task.name, handlerOf(task)]));
}
