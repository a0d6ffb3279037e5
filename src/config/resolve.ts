import { toChart, toKustomization } from './addon-sources.ts';
import { catalogCharts } from './catalog-charts.ts';
import type { BackupSchedule, Cluster, Host, Role, SshConfig, Taint } from './cluster.ts';
import type { ClusterFile } from './schema.ts';
import { parseTaint } from './syntax.ts';

type FileHost = ClusterFile['spec']['hosts'][number];
type FileSsh = FileHost['ssh'];

const ROLE_ORDER: readonly Role[] = ['control-plane', 'etcd', 'worker'];

/** Resolves the parsed cluster file into a Cluster. `resolvePath` makes paths absolute. */
export function toCluster(file: ClusterFile, resolvePath: (path: string) => string): Cluster {
  const { spec } = file;
  const etcdIsNamed = spec.hosts.some((host) => host.roles.includes('etcd'));
  const { source } = spec.artifacts;
  return {
    name: file.metadata.name,
    kubernetes: spec.kubernetes,
    hosts: spec.hosts.map((host) => toHost(host, { ssh: spec.ssh, etcdIsNamed, resolvePath })),
    network: spec.network,
    runtime: spec.runtime,
    api: spec.api,
    artifacts: {
      ...spec.artifacts,
      source: typeof source === 'object' && 'bundle' in source ? { bundle: resolvePath(source.bundle) } : source,
    },
    addons: {
      coredns: toCoredns(spec.addons.coredns),
      metricsServer: spec.addons.metricsServer,
      manifests: spec.addons.manifests.map(resolvePath),
      kustomize: spec.addons.kustomize.map((entry) => toKustomization(entry, resolvePath)),
      charts: [
        ...spec.addons.charts.map((entry) => toChart(entry, resolvePath)),
        ...catalogCharts(spec.addons, { network: spec.network, resolvePath }),
      ],
    },
    ...(spec.backup === undefined ? {} : { backup: toBackup(spec.backup, resolvePath) }),
    rollout: spec.rollout,
    pki: spec.pki,
    hardening: spec.hardening,
    components: Object.fromEntries(
      Object.entries(spec.components).map(([name, { args }]) => [
        name,
        { args: Object.fromEntries(Object.entries(args).map(([flag, value]) => [flag, String(value)])) },
      ]),
    ),
  };
}

/** A Corefile given by path has already been replaced with its text. */
function toCoredns(coredns: ClusterFile['spec']['addons']['coredns']): Cluster['addons']['coredns'] {
  if (typeof coredns === 'boolean') return coredns;
  const { corefile, ...options } = coredns;
  return { ...options, ...(typeof corefile === 'string' ? { corefile } : {}) };
}

function toBackup(backup: NonNullable<ClusterFile['spec']['backup']>, resolvePath: (path: string) => string): BackupSchedule {
  return {
    ...backup,
    to: backup.to.map((place) => {
      if (typeof place === 'string') return place;
      const { credentialsFile, caFile, ...s3 } = place.s3;
      return {
        s3: { ...s3, credentialsFile: resolvePath(credentialsFile), ...(caFile === undefined ? {} : { caFile: resolvePath(caFile) }) },
      };
    }),
  };
}

function toHost(host: FileHost, shared: { ssh: FileSsh; etcdIsNamed: boolean; resolvePath: (path: string) => string }): Host {
  const roles = new Set<Role>(host.roles);
  if (!shared.etcdIsNamed && roles.has('control-plane')) roles.add('etcd');
  return {
    name: host.name ?? host.address,
    named: host.name !== undefined,
    located: host.privateAddress !== undefined,
    address: host.address,
    privateAddress: host.privateAddress,
    interface: host.interface,
    roles: ROLE_ORDER.filter((role) => roles.has(role)),
    labels: host.labels,
    taints: host.taints.map(toTaint),
    ssh: mergeSsh(shared.ssh, host.ssh, shared.resolvePath),
  };
}

function toTaint(taint: FileHost['taints'][number]): Taint {
  // The schema has checked the text.
  return typeof taint === 'string' ? (parseTaint(taint) as Taint) : taint;
}

function mergeSsh(cluster: FileSsh, host: FileSsh, resolvePath: (path: string) => string): SshConfig {
  const identityFile = host.identityFile ?? cluster.identityFile;
  const knownHosts = host.knownHosts ?? cluster.knownHosts;
  const jump = host.jump ?? cluster.jump ?? [];
  return {
    user: host.user ?? cluster.user,
    port: host.port ?? cluster.port,
    identityFile: identityFile === undefined ? undefined : resolvePath(identityFile),
    become: host.become ?? cluster.become ?? 'sudo',
    hostKeys: host.hostKeys ?? cluster.hostKeys ?? 'strict',
    knownHosts: knownHosts === undefined ? undefined : resolvePath(knownHosts),
    jump: typeof jump === 'string' ? [jump] : jump,
  };
}
