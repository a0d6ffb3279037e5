import type { LocalHandler } from '../../engine/materials.ts';
import { kubeOn } from '../../kube/client.ts';
import type { Runner } from '../../remote/runner.ts';
import type { ApiTask } from '../steps/api-task.ts';
import type { Context } from './context.ts';

const tasks: readonly ApiTask<never>[] = [];

/** The engine's handlers of all API tasks, by name. */
export function taskHandlers(context: Context, connect: (host: string) => Promise<Runner>): Record<string, LocalHandler> {
  const handlerOf =
    (task: ApiTask<never>): LocalHandler =>
    async (parameters, { host, ...tools }) => {
      const runner = await connect(host);
      await task.run(parameters as never, { ...tools, kube: kubeOn(runner), runner, context });
    };
  return Object.fromEntries(tasks.map((task) => [task.name, handlerOf(task)]));
}
