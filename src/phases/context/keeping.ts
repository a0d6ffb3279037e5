import type { Component } from '../../components/component.ts';
import { asFarAsKnown } from '../../components/declare.ts';
import { DNS_CACHE_FILE } from '../../components/dns-cache.ts';
import { flanneld, flannelLinks, NETWORK, podMtu } from '../../components/flanneld.ts';
import { kubeProxy, PROXY_UNIT_FILE } from '../../components/kube-proxy.ts';
import { KUBE_ROUTER_UNIT_FILE, kubeRouter } from '../../components/kube-router.ts';
import { kubelet, KUBELET_CONFIG, KUBELET_KUBECONFIG } from '../../components/kubelet.ts';
import { API_ENDPOINT_PORT, apiNames, isControlPlane, isNode, nodeApiServer } from '../../components/topology.ts';
import { NOTICE_SECONDS, PROXY_MODES, type Cluster, type Host } from '../../config/cluster.ts';
import { hasDnsCache } from '../../config/dns-cache.ts';
import { knownMembers, peerUrl } from '../../view/members.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { runningOn } from '../../view/running.ts';
import { isAsRecorded } from '../steps/drift.ts';
import { installOn } from '../steps/install.ts';
import { fileStep } from '../steps/step-ids.ts';
import { backendOf } from './backends.ts';
import { isBare, plannedHosts, stateOf, wasRead, type Context } from './context.ts';
import { keepingVersions } from './versions.ts';

function instead(context: Context, kept: Partial<Pick<Context, 'cluster' | 'limit'>>): Context {
  const { cluster, limit, asked = { cluster, limit } } = context;
  return { ...context, ...kept, asked };
}

/** A field of the cluster file on which nodes must agree, or on which it depends what they are made of. */
interface Setting<T> {
  wanted(cluster: Cluster): T;
  /** What a node has; undefined: it does not tell. */
  told(context: Context, host: Host): T | undefined;
  /** A file that is another one with another value. */
  file: [Component, path: string];
  put(cluster: Cluster, value: T): Cluster;
}

/**
 * The value that the nodes have instead of the wanted one, where they agree and a control plane is among them: a worker alone decides nothing. Where the
 * file was last written as it is wanted now, somebody has changed it on the hosts: that is drift.
 */
const keeping =
  <T>({ wanted, told, file: [component, path], put }: Setting<T>) =>
  (context: Context): Context => {
    const { cluster } = context;
    const witnesses = cluster.hosts.filter((host) => isNode(host) && told(context, host) !== undefined);
    const [value, ...others] = new Set(witnesses.map((host) => told(context, host)!));
    if (value === undefined || value === wanted(cluster) || others.length > 0) return context;
    const isPendingOn = (host: Host): boolean =>
      !installOn(asFarAsKnown(context), host, component)
        .flatMap(({ inputs }) => inputs)
        .some((step) => step.id === fileStep(host, component, path) && isAsRecorded(context, step));
    const isPending = witnesses.some(
      (host) => isControlPlane(host) && wasRead(context, host) && !isBare(context, host) && isPendingOn(host),
    );
    return isPending ? instead(context, { cluster: put(cluster, value) }) : context;
  };

type Flannel = Cluster['network']['flannel'];

const withFlannel = (cluster: Cluster, changed: Partial<Flannel>): Cluster => ({
  ...cluster,
  network: { ...cluster.network, flannel: { ...cluster.network.flannel, ...changed } },
});

const asBackend = (name = ''): Flannel['backend'] | undefined =>
  Object.hasOwn(flannelLinks, name) ? (name as Flannel['backend']) : undefined;

const backend: Setting<Flannel['backend']> = {
  wanted: ({ network }) => network.flannel.backend,
  told: (context, host) => asBackend(backendOf(context, host)),
  file: [flanneld, NETWORK],
  put: (cluster, value) => withFlannel(cluster, { backend: value }),
};

const mtu: Setting<number | 'derived'> = {
  wanted: ({ network }) => network.flannel.mtu ?? 'derived',
  told(context, { name }) {
    const running = runningOn(context, name);
    const inFile = asBackend(running.backend);
    return inFile && (running.mtu === undefined ? 'derived' : podMtu(inFile, running.mtu));
  },
  file: [flanneld, NETWORK],
  put: (cluster, value) => withFlannel(cluster, { mtu: value === 'derived' ? undefined : value }),
};

const proxyMode: Setting<Cluster['network']['proxy']['mode']> = {
  wanted: ({ network }) => network.proxy.mode,
  told: (context, { name }) => PROXY_MODES.find((mode) => mode === runningOn(context, name).flags['proxy-mode']),
  file: [kubeProxy, PROXY_UNIT_FILE],
  put: (cluster, mode) => ({ ...cluster, network: { ...cluster.network, proxy: { mode } } }),
};

/** As HOST:PORT. */
const endpoint: Setting<string> = {
  wanted: (cluster) => nodeApiServer(cluster).replace('https://', ''),
  told(context, { name }) {
    const { endpoint: host, endpointPort: port } = runningOn(context, name);
    return port === undefined ? undefined : `${host}:${port}`;
  },
  file: [kubelet, KUBELET_KUBECONFIG],
  put(cluster, value) {
    // API servers get the new name before any node asks for it, and may have it already.
    const certSANs = apiNames(cluster);
    if (value === `127.0.0.1:${API_ENDPOINT_PORT}`) return { ...cluster, api: { certSANs, endpoint: 'node-local' } };
    const [host, port] = value.split(':') as [string, string];
    const noticeSeconds = cluster.api.endpoint === 'node-local' ? NOTICE_SECONDS : cluster.api.endpoint.noticeSeconds;
    return { ...cluster, api: { certSANs, endpoint: { host, port: Number(port), noticeSeconds } } };
  },
};

/** One that is to go counts as retiring: it is there for the pods that know it. */
const dnsCache: Setting<boolean> = {
  wanted: hasDnsCache,
  told(context, host) {
    const { files } = stateOf(context, host);
    return KUBELET_CONFIG in files ? DNS_CACHE_FILE in files : undefined;
  },
  file: [kubelet, KUBELET_CONFIG],
  put({ addons, ...cluster }, isThere) {
    const options = typeof addons.coredns === 'object' ? addons.coredns : { stubDomains: {}, forwarders: [] };
    return { ...cluster, addons: { ...addons, coredns: { ...options, nodeLocalCache: isThere && 'retiring' } } };
  },
};

const networkPolicy: Setting<boolean> = {
  wanted: ({ network }) => network.networkPolicy,
  told(context, host) {
    const { files } = stateOf(context, host);
    return PROXY_UNIT_FILE in files ? KUBE_ROUTER_UNIT_FILE in files : undefined;
  },
  file: [kubeRouter, KUBE_ROUTER_UNIT_FILE],
  put: (cluster, isEnforced) => ({ ...cluster, network: { ...cluster.network, networkPolicy: isEnforced } }),
};

const ALL = [keeping(backend), keeping(mtu), keeping(proxyMode), keeping(endpoint), keeping(dnsCache), keeping(networkPolicy)];

/** The same context with the network that the nodes have, where no apply has brought them that of the cluster file yet. */
export const keepingSettings = (context: Context): Context => ALL.reduce((kept, keep) => keep(kept), context);

/** The same context for a verb that is not there to change the cluster: a host that it makes fits the others, and they get no part of a pending change. */
export const keepingWhatRuns = (context: Context): Context => keepingSettings(keepingVersions(context));

/** Whether it has nothing of ours, and no node. */
export const isToCome = (context: Context, host: Host): boolean => isBare(context, host) && !registeredNodes(context)?.has(host.name);

/**
 * A limit without the hosts that have not joined yet; they stay in the cluster, because the others may have been told of them. Only the API and etcd can
 * tell them from those that were installed anew.
 */
function keepingHosts(context: Context): Context {
  const members = knownMembers(context)?.members;
  if (members === undefined || registeredNodes(context) === undefined) return context;
  const planned = plannedHosts(context);
  const there = planned.filter(
    (host) => !isToCome(context, host) || members.some((member) => member.name === host.name || member.peerUrl === peerUrl(host)),
  );
  return there.length === planned.length ? context : instead(context, { limit: there.map(({ name }) => name) });
}

/** The same for a verb that adds no host either. */
export const keepingWhatIsThere = (context: Context): Context => keepingWhatRuns(keepingHosts(context));
