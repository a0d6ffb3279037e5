import { basename } from 'node:path';
import type { Shell } from '../../base/quote.ts';
import { BACKUP_PROBE } from '../../components/backup.ts';
import { CERTIFICATES_PROBE } from '../../components/certificates.ts';
import { CNI_PLUGINS } from '../../components/cni.ts';
import { ETCD_USER } from '../../components/etcd.ts';
import { componentsOf } from '../../components/index.ts';
import { sysctls } from '../../components/node.ts';
import { chosenProviders, type Probe, type Setup } from '../../components/provider.ts';
import { SNAPSHOTS_PROBE } from '../../components/snapshots.ts';
import { BIN } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Emit } from '../../engine/events.ts';
import { HOLDER_PROBE } from '../../engine/lock.ts';
import type { Gathered } from '../../engine/pipeline.ts';
import { VAR, type InspectRequest } from '../../engine/state.ts';
import type { Runner } from '../../remote/runner.ts';
import { PROVIDERS_PROBE } from '../../view/installed-providers.ts';
import type { Context } from './context.ts';
import { ownedRoots } from '../steps/install.ts';
import { identityFiles, STAGES_PROBE } from './identity.ts';
import { STATE_COPY_PROBE } from '../../view/backups.ts';
import { CUT_OFF_PROBE } from '../../view/cut-off.ts';
import { daemonFilesProbe } from '../../view/daemon-files.ts';
import { IDENTITY_PROBE } from '../../view/kubelet-identity.ts';
import { MEMBERS_PROBE } from '../../view/members.ts';
import { NODES_PROBE } from '../../view/nodes.ts';
import { INSTALLED_PROBE } from '../reset/scripts.ts';
import { MADE_WITH, MADE_WITH_PROBE } from '../../view/fixed.ts';
import { RUNNING_PROBE } from '../../view/running.ts';
import { timesProbe } from '../../view/start-times.ts';
import { UPGRADES_PROBE } from '../../view/upgrades.ts';
import { buildContext, type ContextInputs } from './build-context.ts';
import { hostsToRead, type Reach } from './hosts-to-read.ts';
import { readHost } from './read-host.ts';
import { readHosts } from './read-hosts.ts';

export { clusterId } from './build-context.ts';
export { hostsToRead, isIndispensable, type Reach } from './hosts-to-read.ts';
export { everyHost, skippedHostWarning } from './read-hosts.ts';

export interface GatherOptions extends ContextInputs {
  /** Which hosts are read besides those of the limit. */
  reach?: Reach | undefined;
  runner(host: Host): Promise<Runner>;
  emit: Emit;
}

/** Reads the hosts in parallel, each in one round trip, and builds the context that phases plan from. */
export async function gather(options: GatherOptions): Promise<Gathered<Context>> {
  const { cluster, limit, reach, runner } = options;
  const request = inspectRequest(options);
  const found = await readHosts(hostsToRead(cluster, limit, reach), {
    ...options,
    read: async (host) => readHost(host, { cluster, runner: await runner(host), request }),
  });
  return buildContext(found, options);
}

const scriptsOf: (...probes: readonly Probe[]) => Record<string, Shell> = (...probes) =>
  Object.fromEntries(probes.map(({ name, script }) => [name, script]));

/** Every unit that Slipway may have installed on a host. */
export const ownedUnits = (setup: Setup): string[] => [
  ...new Set(
    ownedRoots(setup)
      .filter((path) => /\.(service|timer)$/.test(path))
      .map((path) => basename(path)),
  ),
];

export const inspectRequest = (setup: Setup): InspectRequest => ({
  roots: [...ownedRoots(setup), BIN, CNI_PLUGINS, `${VAR}/state.json`, MADE_WITH, ...identityFiles, ...inspectedPaths(setup)],
  directories: [...new Set(componentsOf(setup).flatMap(({ sharedPaths = [] }) => sharedPaths))],
  units: ownedUnits(setup),
  users: [ETCD_USER],
  sysctls: Object.keys(sysctls),
  probes: scriptsOf(
    HOLDER_PROBE,
    PROVIDERS_PROBE,
    INSTALLED_PROBE,
    RUNNING_PROBE,
    MADE_WITH_PROBE,
    UPGRADES_PROBE,
    IDENTITY_PROBE,
    STAGES_PROBE,
    SNAPSHOTS_PROBE,
    BACKUP_PROBE,
    STATE_COPY_PROBE,
    CERTIFICATES_PROBE,
    CUT_OFF_PROBE,
    ...setup.providers.flatMap(({ probes }) => probes?.(setup) ?? []),
    daemonFilesProbe(setup.providers.flatMap(({ startupFiles = [] }) => startupFiles)),
    timesProbe(ownedRoots(setup), ownedUnits(setup)),
  ),
  questions: scriptsOf(NODES_PROBE, MEMBERS_PROBE, ...chosenProviders(setup).flatMap(({ queries }) => queries?.(setup) ?? [])),
});

const inspectedPaths = (setup: Setup): string[] => componentsOf(setup).flatMap(({ inspectedPaths: paths = [] }) => paths);
