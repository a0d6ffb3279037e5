import semver from 'semver';
import { atKubernetes, clusterVersions, filesOf, isSupportedKubernetes, type ComponentVersions } from '../../artifacts/catalogue.ts';
import type { Architecture, Artefact } from '../../artifacts/types.ts';
import { once } from '../../base/once.ts';
import { artefactsOf } from '../../components/declare.ts';
import { controlPlanes, etcdMembers, isEtcdMember } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { hasData } from '../../view/members.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { runningOn, versionsOf } from '../../view/running.ts';
import type { Observed } from '../../view/observed.ts';
import type { Context } from './context.ts';

export type Versions = Pick<Context, 'versions'> & Observed;
type HostVersions = NonNullable<Context['hostVersions']>;

/** The oldest version of a daemon that runs anywhere; undefined: none does. */
export const oldest = (observed: Observed, daemon: Parameters<typeof versionsOf>[1]): string | undefined =>
  versionsOf(observed, daemon)
    .map(({ version }) => version)
    .toSorted(semver.compare)[0];

/**
 * The version of a host's API server. Who joins a worker reads only one of them: of the others the kubelet beside them is known, which gets a new version after
 * all API servers.
 */
export const serverVersion = (observed: Observed, { name }: Host): string | undefined =>
  runningOn(observed, name).versions['kube-apiserver'] ?? registeredNodes(observed)?.get(name)?.version?.slice(1);

const oldestServer = (observed: Observed): string | undefined =>
  controlPlanes(observed.cluster)
    .flatMap((host) => serverVersion(observed, host) ?? [])
    .toSorted(semver.compare)[0];

/**
 * Where hosts get what the cluster is to have: only etcd is never taken back, whatever goes with that version of Kubernetes. An older one does not start with
 * the data of a newer minor.
 *
 * @see https://etcd.io/docs/v3.6/downgrades/
 */
export function wantedVersions({ versions, ...observed }: Versions): HostVersions {
  return eachHost(observed, (host) => ({ ...versions, etcd: etcdFor(observed, host, versions.etcd) }));
}

/**
 * The same context for a verb that leaves versions alone: every host has what it runs, whatever the cluster file says and wherever an upgrade was stopped. A
 * host that runs nothing gets what the oldest API server has, with which all others work.
 *
 * @see https://kubernetes.io/releases/version-skew-policy/
 */
export function keepingVersions(context: Context): Context {
  const { versions: wanted, ...observed } = context;
  const all = oldestServer(observed) ?? oldest(observed, 'kubelet') ?? wanted.kubernetes;
  // For an unsupported version, see refuseUnknownVersions.
  const versionsAt = (version: string, otherwise: ComponentVersions): ComponentVersions =>
    isSupportedKubernetes(version) ? clusterVersions(atKubernetes(context.cluster, version)) : otherwise;
  const versions = versionsAt(all, wanted);
  const hostVersions = eachHost(observed, (host): ComponentVersions => {
    const runs = runningOn(observed, host.name).versions;
    const server = versionsAt(runs['kube-apiserver'] ?? all, versions);
    const etcd = etcdFor(observed, host, runs.etcd ?? server.etcd);
    // Services of the cluster are the same everywhere.
    const { coredns, metricsServer } = versions;
    return { ...versionsAt(runs.kubelet ?? all, versions), kubernetes: server.kubernetes, etcd, coredns, metricsServer };
  });
  return { ...context, versions, hostVersions };
}

const eachHost = ({ cluster }: Observed, versions: (host: Host) => ComponentVersions): HostVersions =>
  Object.fromEntries(cluster.hosts.map((host) => [host.name, versions(host)]));

/** Of the members: other control planes have an etcd too, for its etcdctl, and it says nothing of the data. */
const oldestEtcd = once(
  (observed: Observed): string | undefined =>
    etcdMembers(observed.cluster)
      .filter((host) => hasData(observed, host))
      .flatMap(({ name }) => runningOn(observed, name).versions.etcd ?? [])
      .toSorted(semver.compare)[0],
);

/** No older one than the host has already; nor than the oldest member, where it is to be one or has none. */
function etcdFor(observed: Observed, host: Host, wanted: string): string {
  const own = runningOn(observed, host.name).versions.etcd;
  return noOlderThan(noOlderThan(wanted, own), isEtcdMember(host) || own === undefined ? oldestEtcd(observed) : undefined);
}

export const noOlderThan = (wanted: string, least: string | undefined): string =>
  least !== undefined && semver.gt(least, wanted) ? least : wanted;

/** Everything that hosts of a cluster may have while it goes from one version to another; each once. */
export function artefactsInPlay({ versions: wanted, ...observed }: Versions, architectures: readonly Architecture[]): Artefact[] {
  const { cluster } = observed;
  const running = (['kube-apiserver', 'kubelet'] as const).flatMap((daemon) => versionsOf(observed, daemon).map(({ version }) => version));
  const versions = new Set([cluster.kubernetes.version, ...running.filter(isSupportedKubernetes)]);
  const etcds = [wanted.etcd, ...versionsOf(observed, 'etcd').map(({ version }) => version)];
  const all = architectures.flatMap((arch) => [
    ...[...versions].flatMap((version) => artefactsOf(atKubernetes(cluster, version), arch)),
    ...etcds.map((version) => ({ name: 'etcd', version, arch, files: filesOf('etcd') })),
  ]);
  return [...new Map(all.map((artefact) => [`${artefact.name} ${artefact.version} ${artefact.arch}`, artefact])).values()];
}
