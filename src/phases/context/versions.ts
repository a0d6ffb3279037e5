import semver from 'semver';
import { addonVersions } from '../../addons/components.ts';
import { atKubernetes, clusterVersions, filesOf, isSupportedKubernetes, type ComponentVersions } from '../../artifacts/catalog.ts';
import type { Architecture, Artifact } from '../../artifacts/types.ts';
import { once } from '../../base/once.ts';
import { artifactsOf } from '../../components/declare.ts';
import type { Setup } from '../../components/provider.ts';
import { controlPlanes, etcdMembers, isEtcdMember } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { hasData } from '../../view/members.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { runningOn, versionsOf } from '../../view/running.ts';
import type { Observed } from '../../view/observed.ts';
import type { Context } from './context.ts';

export type Versions = Pick<Context, 'versions'> & Observed;
type HostVersions = NonNullable<Context['hostVersions']>;

/** The oldest running version of a daemon, or undefined if it runs nowhere. */
export const oldest = (observed: Observed, daemon: Parameters<typeof versionsOf>[1]): string | undefined =>
  versionsOf(observed, daemon)
    .map(({ version }) => version)
    .toSorted(semver.compare)[0];

/**
 * The version of a host's API server. Joining a worker reads only one control plane, so for the others this uses the version of their
 * kubelet, which is upgraded after all API servers.
 */
export const serverVersion = (observed: Observed, { name }: Host): string | undefined =>
  runningOn(observed, name).versions['kube-apiserver'] ?? registeredNodes(observed)?.get(name)?.version?.slice(1);

const oldestServer = (observed: Observed): string | undefined =>
  controlPlanes(observed.cluster)
    .flatMap((host) => serverVersion(observed, host) ?? [])
    .toSorted(semver.compare)[0];

/**
 * Gives every host the cluster's desired versions, except that etcd is never downgraded, whichever version goes with the Kubernetes
 * release. An older etcd does not start on the data of a newer minor version.
 *
 * @see https://etcd.io/docs/v3.6/downgrades/
 */
export function wantedVersions({ versions, ...observed }: Versions): HostVersions {
  return eachHost(observed, (host) => ({ ...versions, etcd: etcdFor(observed, host, versions.etcd) }));
}

/**
 * The context for a command that changes no versions: every host keeps what it runs, regardless of the cluster file or an interrupted
 * upgrade. A host that runs nothing gets the version of the oldest API server, which is compatible with all others.
 *
 * @see https://kubernetes.io/releases/version-skew-policy/
 */
export function withInstalledVersions(context: Context): Context {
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
    return { ...versionsAt(runs.kubelet ?? all, versions), kubernetes: server.kubernetes, etcd, ...addonVersions(versions) };
  });
  return { ...context, versions, hostVersions };
}

const eachHost = ({ cluster }: Observed, versions: (host: Host) => ComponentVersions): HostVersions =>
  Object.fromEntries(cluster.hosts.map((host) => [host.name, versions(host)]));

/** Considers only members with data. Other control planes have etcd installed just for etcdctl, so their version is irrelevant. */
const oldestEtcd = once(
  (observed: Observed): string | undefined =>
    etcdMembers(observed.cluster)
      .filter((host) => hasData(observed, host))
      .flatMap(({ name }) => runningOn(observed, name).versions.etcd ?? [])
      .toSorted(semver.compare)[0],
);

/** Never older than the host's own etcd, nor than the oldest member if the host is a member or has no etcd yet. */
function etcdFor(observed: Observed, host: Host, wanted: string): string {
  const own = runningOn(observed, host.name).versions.etcd;
  return noOlderThan(noOlderThan(wanted, own), isEtcdMember(host) || own === undefined ? oldestEtcd(observed) : undefined);
}

export const noOlderThan = (wanted: string, least: string | undefined): string =>
  least !== undefined && semver.gt(least, wanted) ? least : wanted;

/** All artifacts that hosts may have during a version change, without duplicates. */
export function artifactsInUse(
  { versions: wanted, providers, ...observed }: Versions & Setup,
  architectures: readonly Architecture[],
): Artifact[] {
  const { cluster } = observed;
  const running = (['kube-apiserver', 'kubelet'] as const).flatMap((daemon) => versionsOf(observed, daemon).map(({ version }) => version));
  const versions = new Set([cluster.kubernetes.version, ...running.filter(isSupportedKubernetes)]);
  const etcds = [wanted.etcd, ...versionsOf(observed, 'etcd').map(({ version }) => version)];
  const all = architectures.flatMap((arch) => [
    ...[...versions].flatMap((version) => artifactsOf({ cluster: atKubernetes(cluster, version), providers }, arch)),
    ...etcds.map((version) => ({ name: 'etcd', version, arch, files: filesOf('etcd') })),
  ]);
  return [...new Map(all.map((artifact) => [`${artifact.name} ${artifact.version} ${artifact.arch}`, artifact])).values()];
}
