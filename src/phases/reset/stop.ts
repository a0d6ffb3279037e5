import type { Shell } from '../../base/quote.ts';
import { KILL_API_SERVER } from '../../components/kube-apiserver.ts';
import { runtimeOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { waiting } from '../../engine/step.ts';
import type { Context } from '../context/context.ts';
import { finalBackupStep } from './final-backup.ts';
import { resetting } from './ours.ts';
import { endContainers, stopUnits } from './scripts.ts';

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
    ...resetting('containers', 'terminate all pods', endPods)(context),
  ],
};

const endPods = (context: Context, host: Host): Shell => runtimeOf(context).endPods(context, host, endContainers(context));

function unitsScript(context: Context, host: Host): Shell {
  const { limit, facts } = context;
  const runtime: Shell = (isNode(host) ? runtimeOf(context).beforeReset?.(facts[host.name]!) : undefined) ?? '';
  // When the whole cluster is reset, no client needs a graceful API server shutdown.
  return `${runtime}${limit === undefined ? KILL_API_SERVER : ''}${stopUnits}`;
}
