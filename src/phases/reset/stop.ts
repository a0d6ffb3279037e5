import type { Shell } from '../../base/quote.ts';
import { KILL_API_SERVER } from '../../components/kube-apiserver.ts';
import { isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { waiting } from '../../engine/step.ts';
import type { Context } from '../context/context.ts';
import { finalBackupStep } from './final-backup.ts';
import { resetting } from './ours.ts';
import { endContainers, spareRuntime, stopUnits } from './scripts.ts';

export const stop: Phase<Context> = {
  id: 'stop',
  title: 'Stop everything',
  summary: 'Stops and disables the units, terminates remaining pods, and unmounts their volumes.',
  plan: (context) => [
    ...resetting(
      'units',
      'stop and disable every unit of the cluster',
      unitsScript,
    )(context).map((step) => waiting(step, { after: [finalBackupStep] })),
    ...resetting('containers', 'terminate all pods', ({ facts }, host) => endContainers(facts[host.name]!))(context),
  ],
};

function unitsScript({ limit, facts }: Context, host: Host): Shell {
  const runtime = isNode(host) && !facts[host.name]!.containerdBeside ? spareRuntime : '';
  // With the whole cluster, nobody is left whom an API server should warn.
  return `${runtime}${limit === undefined ? KILL_API_SERVER : ''}${stopUnits}`;
}
