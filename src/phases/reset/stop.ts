import { KILL_API_SERVER } from '../../components/kube-apiserver.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Context } from '../context/context.ts';
import { resetting } from './ours.ts';
import { endContainers, stopUnits } from './scripts.ts';

export const stop: Phase<Context> = {
  id: 'stop',
  title: 'Stop everything',
  summary: 'Stops and disables the units, ends what is left of pods, and unmounts their volumes.',
  plan: (context) => [
    ...resetting('units', 'stop and disable every unit of the cluster', ({ limit }) =>
      // With the whole cluster, nobody is left whom an API server should warn.
      limit === undefined ? `${KILL_API_SERVER}${stopUnits}` : stopUnits,
    )(context),
    ...resetting('containers', 'end all pods', ({ facts }, host) => endContainers(facts[host.name]!))(context),
  ],
};
