import { sh } from '../base/quote.ts';
import { componentsOf } from '../components/index.ts';
import { loadUnits } from '../components/systemd.ts';
import type { Phase } from '../engine/phase.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { plannedHosts, stateOf, type Context } from './context/context.ts';
import { expiredUnits } from './issue-certificates.ts';
import { isPending } from './steps/drift.ts';
import { installOn } from './steps/install.ts';
import { runsAgainStep } from './steps/step-ids.ts';
import { isStopped, untilRunning } from './rollout/turn.ts';

/** Starting a stopped unit is a repair. Its changed settings are not, and are left to apply. */
export const startStopped: Phase<Context> = {
  id: 'start-stopped',
  title: 'Start stopped units',
  summary: 'Starts stopped units that have pending changes, with their current settings.',
  plan: (context) =>
    plannedHosts(context).flatMap((host) =>
      installOn(context, host, ...componentsOf(context)).flatMap(({ component, start }): Desired[] => {
        if (start === undefined || start.action.running === false) return [];
        const { name, path } = start.action;
        const { units } = stateOf(context, host);
        // The unit cannot start without new certificates; see restart-expired.ts.
        if (expiredUnits(context).get(host.name)?.includes(name)) return [];
        if (!isPending(context, start) || !isStopped(context, host, name)) return [];
        const again = stepId(host.name, component.name, 'start-again');
        return [
          {
            id: again,
            host: host.name,
            summary: `start ${name}, which is ${units[name]!.active}, with its current settings`,
            drift: true,
            action: {
              kind: 'script',
              // An interrupted apply may have written the unit's files without starting it, and those files only work together.
              script: [
                sh`[ ! -e ${path} ] || ` + loadUnits(name),
                sh`systemctl reset-failed ${name} 2>/dev/null || :`,
                sh`systemctl start --no-block ${name}`,
              ].join('\n'),
            },
          },
          {
            id: runsAgainStep(host, component),
            host: host.name,
            summary: `wait until ${name} is up`,
            action: untilRunning(context, name),
            onlyIfAny: [again],
          },
        ];
      }),
    ),
};
