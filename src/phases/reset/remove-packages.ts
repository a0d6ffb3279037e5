import { OPT, VAR } from '../../engine/state.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Desired } from '../../engine/step.ts';
import { osModule } from '../../facts/os/index.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { resetStep } from '../steps/step-ids.ts';
import { ours } from './ours.ts';

export const removePackages: Phase<Context> = {
  id: 'remove-packages',
  title: 'Remove packages',
  summary: 'Removes the packages that were installed for the cluster, with what only they needed.',
  plan: (context) =>
    plannedHosts(context).flatMap((host): Desired[] => {
      const names = ours(context, host, 'package');
      const facts = context.facts[host.name];
      const system = facts && osModule(facts);
      if (names.length === 0 || !system) return [];
      return [
        {
          id: resetStep(host, 'packages'),
          host: host.name,
          summary: `remove the packages ${names.join(', ')}, unless others need them`,
          action: { kind: 'script', script: system.removeCommand(names, { archives: OPT, before: `${VAR}/before` }) },
        },
      ];
    }),
};
