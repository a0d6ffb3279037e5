import { groupBy } from '../base/group.ts';
import { sh } from '../base/quote.ts';
import { list } from '../base/words.ts';
import { declarations } from '../components/declare.ts';
import type { Host } from '../config/cluster.ts';
import { hasOtherContent } from '../engine/actions/file.ts';
import type { Ended } from '../engine/phase.ts';
import type { Step } from '../engine/step.ts';
import { plannedHosts, stateOf, type Context } from '../phases/context/context.ts';
import { foreignUnits } from '../phases/foreign/units.ts';
import { restarts, serves } from '../phases/rollout/turn.ts';
import { installOn } from '../phases/steps/install.ts';
import type { CheckTools } from './tools.ts';

/**
 * Warns of daemons that kept running while a manually edited file, which they read at startup, was restored. A process shows which files it
 * was started with but not their content, so it is unknown whether it was restarted with the edit.
 */
export function warnOfLiveEdits({ context, steps }: Pick<Ended<Context>, 'context' | 'steps'>, { emit }: Pick<CheckTools, 'emit'>): void {
  const done = groupBy(steps, ({ host }) => host);
  for (const host of plannedHosts(context))
    for (const { unit, paths } of editedUnits(context, host, done.get(host.name) ?? []))
      emit({
        code: 'warning',
        host: host.name,
        message: `${unit} was not restarted: if it was started after the edit to ${list(paths)}, it still runs with that change`,
        hint: `on ${host.name}, and on one host at a time: ${sh`systemctl restart ${unit}`}`,
      });
}

function editedUnits(context: Context, host: Host, steps: readonly Step[]): { unit: string; paths: string[] }[] {
  const written = steps.flatMap(({ action }) =>
    action.kind === 'file' && hasOtherContent(action, stateOf(context, host)) ? [action.path] : [],
  );
  if (written.length === 0) return [];
  const stopped = foreignUnits(context, host);
  return declarations(context, host).flatMap(({ component, declaration: { unit, files = [] } }) => {
    if (unit === undefined || !serves(context, host, unit.name) || stopped.includes(unit.name)) return [];
    const installation = installOn(context, host, component)[0]!;
    if (restarts(context, installation) && steps.some(({ id }) => id === installation.start!.id)) return [];
    const read = [unit.path, ...files.filter(({ reloaded }) => !reloaded).map(({ path }) => path)];
    const paths = written.filter((path) => read.includes(path));
    return paths.length === 0 ? [] : [{ unit: unit.name, paths }];
  });
}
