import { clusterVersions } from '../../artifacts/catalog.ts';
import type { Store } from '../../artifacts/store.ts';
import type { Architecture, LockedArtifact } from '../../artifacts/types.ts';
import type { SlipwayError } from '../../base/errors.ts';
import { podNetworkOf, type Setup } from '../../components/provider.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Gathered } from '../../engine/pipeline.ts';
import type { Facts } from '../../facts/facts.ts';
import type { State } from '../../pki/state.ts';
import type { Context } from './context.ts';
import { normalize } from './normalize.ts';
import type { Reading } from './read-host.ts';
import type { HostReadings, Tolerance } from './read-hosts.ts';
import type { Render } from './templates.ts';
import { artifactsInUse, noOlderThan, wantedVersions, type Versions } from './versions.ts';

/** What a context is built from, besides the hosts' responses. */
export interface ContextInputs {
  cluster: Cluster;
  providers: Context['providers'];
  /** The only hosts that may be planned for, by their names in the cluster file. Default: all. */
  limit?: readonly string[] | undefined;
  without?: Tolerance | undefined;
  /** The etcd version that wrote the data to be restored. Hosts get no older one. */
  restoredEtcd?: string | undefined;
  store: Store;
  /** As Context.packages. */
  packages?: readonly LockedArtifact[] | undefined;
  state: State;
  nodeNames?: Context['nodeNames'];
  render: Render;
  /** Milliseconds since 1970. */
  now: number;
}

/** Builds the context, in which hosts have their final names: normalizing may replace those of the cluster file. */
export async function buildContext(found: HostReadings, inputs: ContextInputs): Promise<Gathered<Context>> {
  const { readings, unread, missed, observer } = found;
  const { providers, limit, without, store, state, render, now } = inputs;
  const normalized = normalize(
    inputs.cluster,
    Object.fromEntries([...readings].map(([name, { facts }]) => [name, facts])),
    podNetworkOf(inputs),
  );
  const { cluster } = normalized;
  const hosts = inputs.cluster.hosts.map(({ name: nameInFile }, i) => ({ nameInFile, host: cluster.hosts[i]! }));
  const byFinalName = <T>(pick: (reading: Reading) => T): Record<string, T> =>
    Object.fromEntries(
      hosts.flatMap(({ nameInFile, host }) => {
        const reading = readings.get(nameInFile);
        return reading === undefined ? [] : [[host.name, pick(reading)]];
      }),
    );
  const withHosts = (errors: ReadonlyMap<string, SlipwayError>): { host: Host; error: SlipwayError }[] =>
    hosts.flatMap(({ nameInFile, host }) => {
      const error = errors.get(nameInFile);
      return error === undefined ? [] : [{ host, error }];
    });

  const skipped = withHosts(without === 'skipping' ? new Map([...unread, ...missed]) : missed);
  const planned = unread.size === 0 ? limit : [...readings.keys()].filter((name) => limit?.includes(name) ?? true);
  const facts = byFinalName((reading) => reading.facts);
  const states = byFinalName((reading) => reading.state);
  const listed = clusterVersions(inputs.cluster);
  const versions = { ...listed, etcd: noOlderThan(listed.etcd, inputs.restoredEtcd) };
  const context: Context = {
    intent: { verb: 'apply' },
    cluster,
    providers,
    ...(planned && { limit: hosts.filter(({ nameInFile }) => planned.includes(nameInFile)).map(({ host }) => host.name) }),
    ...(skipped.length > 0 && { skipped }),
    ...(without === 'telling' && unread.size > 0 && { unread: withHosts(unread) }),
    ...(observer && { observer: hosts[inputs.cluster.hosts.indexOf(observer)]!.host.name }),
    facts,
    unlistedNetworks: normalized.unlistedNetworks,
    states,
    versions,
    hostVersions: wantedVersions({ cluster, states, versions }),
    lock: { version: 1, artifacts: await knownArtifacts({ cluster, providers, states, versions }, facts, store) },
    ...(inputs.packages && { packages: inputs.packages }),
    inventory: state.inventory(),
    nodeNames: inputs.nodeNames,
    kubeletSigner: await kubeletSigner(state),
    clusterId: await clusterId(state),
    now,
    render,
  };
  return { context, states, stamps: byFinalName((reading) => reading.stamp) };
}

/** The id in the state directory. Undefined if nothing was installed from it, or only by a release without ids. */
export async function clusterId(state: State): Promise<string | undefined> {
  return state.inventory().secrets['cluster-id'] && (await state.secretBytes('cluster-id')).toString().trim();
}

async function kubeletSigner(state: State): Promise<string | undefined> {
  const { generation = 1 } = state.inventory().authorities['kubelet-client'] ?? {};
  return generation === 1 ? undefined : state.signingCertificate('kubelet-client');
}

async function knownArtifacts(found: Versions & Setup, facts: Readonly<Record<string, Facts>>, store: Store): Promise<LockedArtifact[]> {
  const architectures = [...new Set(Object.values(facts).map(({ arch }) => arch))].filter(
    (arch): arch is Architecture => arch === 'amd64' || arch === 'arm64',
  );
  const known = await store.known(artifactsInUse(found, architectures));
  return known.filter((artifact) => artifact !== undefined);
}
