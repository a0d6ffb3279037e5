import { dnsAddressIn, nthAddress } from '../config/addresses.ts';
import type { Cluster, Host, Taint } from '../config/cluster.ts';
import { CONTROL_PLANE_TAINT, isTolerated } from '../config/taints.ts';
import { bug } from '../base/errors.ts';
import { once } from '../base/once.ts';
import type { PortSpec } from './component.ts';

// Cached, because the declarations of every host need these lists.
export const controlPlanes = once((cluster: Cluster): readonly Host[] => cluster.hosts.filter(isControlPlane));
export const etcdMembers = once((cluster: Cluster): readonly Host[] => cluster.hosts.filter(isEtcdMember));
/** The hosts that connect to etcd: etcd members and control planes. */
export const servers = once((cluster: Cluster): readonly Host[] => cluster.hosts.filter(isServer));

/** The names and addresses that the cluster file gives the API. */
export const apiNames = ({ api: { endpoint, certSANs } }: Cluster): string[] => [
  ...certSANs,
  ...(endpoint === 'node-local' ? [] : [endpoint.host]),
];

export const isControlPlane = (host: Host): boolean => host.roles.includes('control-plane');
export const isEtcdMember = (host: Host): boolean => host.roles.includes('etcd');
export const isServer = (host: Host): boolean => isControlPlane(host) || isEtcdMember(host);
/** Every control-plane host is also a node; a host with etcd alone is not. */
export const isNode = (host: Host): boolean => isControlPlane(host) || host.roles.includes('worker');

/** All taints that the node should have according to the cluster file. */
export function nodeTaints(host: Host): Taint[] {
  // The API rejects a node with a duplicate taint.
  const isWritten = host.taints.some(({ key, effect }) => key === CONTROL_PLANE_TAINT.key && effect === CONTROL_PLANE_TAINT.effect);
  return [...(isControlPlane(host) && !host.roles.includes('worker') && !isWritten ? [CONTROL_PLANE_TAINT] : []), ...host.taints];
}

/**
 * The nodes whose taints CoreDNS and metrics-server tolerate, in the order in which they become ready in a new cluster: a control plane has
 * twice as much to download.
 */
export function serviceNodes({ hosts }: Cluster): Host[] {
  const able = hosts.filter((host) => isNode(host) && nodeTaints(host).every(isTolerated));
  return [...able.filter((host) => !isControlPlane(host)), ...able.filter(isControlPlane)];
}

/**
 * The cluster hosts that connect to a component's port on other hosts. Clients outside the cluster, which `anyone`
 * includes, are not listed.
 */
export function connecting(cluster: Cluster, from: PortSpec['from']): readonly Host[] {
  switch (from) {
    case 'local':
      return [];
    case 'control-plane':
      return controlPlanes(cluster);
    case 'etcd':
      return etcdMembers(cluster);
    case 'nodes':
      return cluster.hosts.filter(isNode);
    case 'anyone':
      // Only the API uses `anyone`. With an external load balancer, nodes do not connect to it directly.
      return cluster.api.endpoint === 'node-local' ? cluster.hosts.filter(isNode) : [];
  }
}

/** The address that the cluster's own traffic uses. Normalized clusters have one for every host. */
export function nodeAddress(host: Host): string {
  if (host.privateAddress === undefined) throw bug(`${host.name} has no private address: the cluster is not normalised`);
  return host.privateAddress;
}

/** The client URL of the host's etcd member. */
export const etcdClientUrl = (host: Host): string => `https://${nodeAddress(host)}:2379`;

/** The Service `kubernetes` in `default` has the first address of the range (kube-apiserver's own rule). */
export const apiServiceAddress = (cluster: Cluster): string => nthAddress(cluster.network.serviceCidr, 1);
/** The tenth address of the range, as in kubeadm. */
export const dnsServiceAddress = (cluster: Cluster): string => dnsAddressIn(cluster.network.serviceCidr);

/** The API endpoint that nodes use: an external load balancer, or the node-local one. */
export const nodeEndpoint = ({ api: { endpoint } }: Cluster): { address: string; port: number } =>
  endpoint === 'node-local' ? { address: '127.0.0.1', port: API_ENDPOINT_PORT } : { address: endpoint.host, port: endpoint.port };

export function nodeApiServer(cluster: Cluster): string {
  const { address, port } = nodeEndpoint(cluster);
  return `https://${address}:${port}`;
}

/**
 * Seconds that a stopping API server keeps serving, so that load balancers notice the shutdown first. Node-local ones retry a refused
 * connection on another server at once, so it does not matter if some of them notice late.
 */
export const noticeSeconds = ({ api: { endpoint } }: Cluster): number => (endpoint === 'node-local' ? 4 : endpoint.noticeSeconds);

export const API_PORT = 6443;

/** Control plane components use the API server on their own host. */
export const localApiServer = `https://127.0.0.1:${API_PORT}`;

export const API_ENDPOINT_PORT = 6444;
export const BIN = '/opt/slipway/bin';
/** kubectl as super-admin, which does not depend on role bindings. Only on control planes. Its cache stays out of home directories. */
export const KUBECTL = `${BIN}/kubectl --kubeconfig=/etc/kubernetes/super-admin.conf --cache-dir=/run/slipway/kubectl`;
/**
 * The number of requests that one kubectl call sends without throttling. After that it sends five per second, and no flag changes this
 * (client-go, DefaultBurst and DefaultQPS in rest/config.go).
 */
export const KUBECTL_BURST = 10;
export const PKI = '/etc/kubernetes/pki';
/** Preconfigured wrapper commands for administrators on a host. */
export const TOOLS = '/etc/slipway/tools';
export const UNITS = '/etc/systemd/system';
/** The prefix of the namespaces that verification creates. */
export const VERIFY_NAMESPACE_PREFIX = 'slipway-verify-';

/** TLS suites of CIS 1.2.29 and 4.2.12; TLS 1.3 suites are not configurable in Go. */
export const tlsCipherSuites: readonly string[] = [
  'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
  'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
  'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
  'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384',
  'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305',
  'TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305',
];

/** Whether kube-proxy creates an interface with this name. */
export const isProxyInterface = (name: string): boolean => name === 'kube-ipvs0' || name === 'kube-dummy-if';
