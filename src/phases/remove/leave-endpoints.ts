import { isServer } from '../../components/topology.ts';
import type { Phase } from '../../engine/phase.ts';
import { waiting } from '../../engine/step.ts';
import { endpointLists } from '../api-endpoint.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { withInstalledVersions } from '../context/versions.ts';
import { afterwards, reached, stepOf } from './removal.ts';

/** Stops routing clients to an API server or etcd member that is about to stop. */
export const leaveEndpoints: Phase<Context> = {
  id: 'leave-endpoints',
  title: 'Update the API endpoints',
  summary: 'Removes the departing API servers and etcd members from the lists of all other hosts.',
  plan(context) {
    const leaving = plannedHosts(context).filter(isServer);
    if (leaving.length === 0) return [];
    const drained = leaving.map((host) => stepOf(context, 'drain', host));
    return endpointLists(withInstalledVersions(afterwards(context)), { hosts: reached(context), changed: leaving }).map((step) =>
      waiting(step, { after: drained }),
    );
  },
};
