import { SlipwayError } from '../../base/errors.ts';
import { servers } from '../../components/topology.ts';
import { installedProviders } from '../../view/installed-providers.ts';
import type { Observed } from '../../view/observed.ts';

const RUNNING_PODS = 'the pods that run in the current runtime would be started a second time';

/**
 * The errors for a pod network or container runtime that differs from the installed one. Only servers are trusted: one worker must not
 * block every run.
 */
export function providerChanges(observed: Observed): SlipwayError[] {
  const { network, runtime } = observed.cluster;
  const [errors = []] = servers(observed.cluster)
    .map((host) => {
      const installed = installedProviders(observed, host);
      if (installed === undefined) return [];
      const fields = [
        { field: 'network.provider', wanted: network.provider, value: installed.network, why: 'every running pod would lose its network' },
        runtime.kind === installed.runtime
          ? { field: 'runtime.socket', wanted: runtime.socket, value: installed.socket, why: RUNNING_PODS }
          : { field: 'runtime.kind', wanted: runtime.kind, value: installed.runtime, why: RUNNING_PODS },
      ];
      return fields.flatMap(({ field, wanted, value, why }) =>
        value === undefined || value === wanted
          ? []
          : new SlipwayError(`${field} is ${wanted}, and the cluster was made with ${value} (${host.name})`, {
              code: 'FIELD_FIXED',
              category: 'refused',
              where: { host: host.name },
              hint: `write ${value} again: it cannot be changed on an existing cluster, because ${why}. To change it, create a new cluster`,
            }),
      );
    })
    .filter((found) => found.length > 0);
  return errors;
}
