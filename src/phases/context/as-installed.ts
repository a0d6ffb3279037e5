import { withDnsCache } from '../../addons/cluster-dns.ts';
import type { Component } from '../../components/component.ts';
import { withKnownHosts } from '../../components/declare.ts';
import { DNS_CACHE_FILE } from '../../components/dns-cache.ts';
import { kubeProxy, PROXY_UNIT_FILE } from '../../components/kube-proxy.ts';
import { kubelet, KUBELET_CONFIG, KUBELET_KUBECONFIG } from '../../components/kubelet.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { API_ENDPOINT_PORT, apiNames, isControlPlane, isNode, nodeApiServer } from '../../components/topology.ts';
import { NOTICE_SECONDS, PROXY_MODES, type Cluster, type Host } from '../../config/cluster.ts';
import { hasDnsCache } from '../../config/dns-cache.ts';
import { knownMembers, peerUrl } from '../../view/members.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { runningOn } from '../../view/running.ts';
import { isAsRecorded } from '../steps/drift.ts';
import { installOn } from '../steps/install.ts';
import { fileStep } from '../steps/step-ids.ts';
import { isBare, plannedHosts, stateOf, wasRead, type Context } from './context.ts';
import { withInstalledVersions } from './versions.ts';

function instead(context: Context, kept: Partial<Pick<Context, 'cluster' | 'limit'>>): Context {
  const { cluster, limit, asked = { cluster, limit } } = context;
  return { ...context, ...kept, asked };
}

/** A cluster file setting that all nodes must agree on, or that determines which components they run. */
export interface Setting<T> {
  wanted(cluster: Cluster): T;
  /** The node's current value, or undefined if it cannot be determined. */
  told(context: Context, host: Host): T | undefined;
  /** A file whose content depends on the value. */
  file: [Component, path: string];
  put(cluster: Cluster, value: T): Cluster;
}

/**
 * Keeps the nodes' current value instead of the cluster file's, if all nodes agree and a control plane is among them (workers alone do not
 * decide). If the file was last written with the desired value, it has since been edited on the hosts, which is drift.
 */
export const retain =
  <T>({ wanted, told, file: [component, path], put }: Setting<T>) =>
  (context: Context): Context => {
    const { cluster } = context;
    const reporting = cluster.hosts.filter((host) => isNode(host) && told(context, host) !== undefined);
    const [value, ...others] = new Set(reporting.map((host) => told(context, host)!));
    if (value === undefined || value === wanted(cluster) || others.length > 0) return context;
    const isPendingOn = (host: Host): boolean =>
      !installOn(withKnownHosts(context), host, component)
        .flatMap(({ inputs }) => inputs)
        .some((step) => step.id === fileStep(host, component, path) && isAsRecorded(context, step));
    const isPending = reporting.some(
      (host) => isControlPlane(host) && wasRead(context, host) && !isBare(context, host) && isPendingOn(host),
    );
    return isPending ? instead(context, { cluster: put(cluster, value) }) : context;
  };

const proxyMode: Setting<Cluster['network']['proxy']['mode']> = {
  wanted: ({ network }) => network.proxy.mode,
  told: (context, { name }) => PROXY_MODES.find((mode) => mode === runningOn(context, name).flags['proxy-mode']),
  file: [kubeProxy, PROXY_UNIT_FILE],
  put: (cluster, mode) => ({ ...cluster, network: { ...cluster.network, proxy: { mode } } }),
};

/** The API endpoint, as HOST:PORT. */
const endpoint: Setting<string> = {
  wanted: (cluster) => nodeApiServer(cluster).replace('https://', ''),
  told(context, { name }) {
    const { endpoint: host, endpointPort: port } = runningOn(context, name);
    return port === undefined ? undefined : `${host}:${port}`;
  },
  file: [kubelet, KUBELET_KUBECONFIG],
  put(cluster, value) {
    // API server certificates get the new name before any node uses it, so they may already have it.
    const certSANs = apiNames(cluster);
    if (value === `127.0.0.1:${API_ENDPOINT_PORT}`) return { ...cluster, api: { certSANs, endpoint: 'node-local' } };
    const [host, port] = value.split(':') as [string, string];
    const noticeSeconds = cluster.api.endpoint === 'node-local' ? NOTICE_SECONDS : cluster.api.endpoint.noticeSeconds;
    return { ...cluster, api: { certSANs, endpoint: { host, port: Number(port), noticeSeconds } } };
  },
};

/** A DNS cache that is about to be removed counts as retiring: it stays for the pods that still use it. */
const dnsCache: Setting<boolean> = {
  wanted: hasDnsCache,
  told(context, host) {
    const { files } = stateOf(context, host);
    return KUBELET_CONFIG in files ? DNS_CACHE_FILE in files : undefined;
  },
  file: [kubelet, KUBELET_CONFIG],
  put: (cluster, isThere) => withDnsCache(cluster, isThere && 'retiring'),
};

const ALL = [retain(proxyMode), retain(endpoint), retain(dnsCache)];

/** The context with the nodes' current network settings in place of changes that have not been applied yet. */
export const withInstalledSettings = (context: Context): Context =>
  [...ALL, podNetworkOf(context).withRunningSettings].reduce((kept, keep) => keep?.(kept) ?? kept, context);

/**
 * The context for a command that must not reconfigure the cluster: a host that it installs matches the others, and no pending change is
 * applied.
 */
export const withRunningConfiguration = (context: Context): Context => withInstalledSettings(withInstalledVersions(context));

/** Whether the host has yet to join: Slipway has installed nothing on it, and it has no Node. */
export const hasNotJoined = (context: Context, host: Host): boolean => isBare(context, host) && !registeredNodes(context)?.has(host.name);

/**
 * Excludes hosts that have not joined yet from the limit. They stay in the cluster, because other hosts may already refer to them. Only the
 * API and etcd can distinguish them from hosts whose operating system was reinstalled.
 */
function withInstalledHosts(context: Context): Context {
  const members = knownMembers(context)?.members;
  if (members === undefined || registeredNodes(context) === undefined) return context;
  const planned = plannedHosts(context);
  const there = planned.filter(
    (host) => !hasNotJoined(context, host) || members.some((member) => member.name === host.name || member.peerUrl === peerUrl(host)),
  );
  return there.length === planned.length ? context : instead(context, { limit: there.map(({ name }) => name) });
}

/** Like `withRunningConfiguration`, for a command that adds no hosts either. */
export const asInstalled = (context: Context): Context => withRunningConfiguration(withInstalledHosts(context));
