import { dnsAddressIn, nthAddress } from '../config/addresses.ts';
import type { Cluster, Host, Taint } from '../config/cluster.ts';
import { CONTROL_PLANE_TAINT, isTolerated } from '../config/taints.ts';
import { bug } from '../base/errors.ts';
import { once } from '../base/once.ts';
import type { PortSpec } from './component.ts';

// What is declared for each host names these few: they are looked for once.
export const controlPlanes = once((cluster: Cluster): readonly Host[] => cluster.hosts.filter(isControlPlane));
export const etcdMembers = once((cluster: Cluster): readonly Host[] => cluster.hosts.filter(isEtcdMember));
/** Those that talk to etcd: its members, and control planes. */
export const servers = once((cluster: Cluster): readonly Host[] => cluster.hosts.filter(isServer));

/** Whether flannel keeps its leases in etcd, and so is a client of it on every node. */
export const leasesInEtcd = (cluster: Cluster): boolean => cluster.network.flannel.store === 'etcd';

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

/** All taints that the cluster file means the node to have. */
export function nodeTaints(host: Host): Taint[] {
  // The API refuses a node that has one twice.
  const isWritten = host.taints.some(({ key, effect }) => key === CONTROL_PLANE_TAINT.key && effect === CONTROL_PLANE_TAINT.effect);
  return [...(isControlPlane(host) && !host.roles.includes('worker') && !isWritten ? [CONTROL_PLANE_TAINT] : []), ...host.taints];
}

/** The nodes whose taints CoreDNS and metrics-server tolerate, in the order in which a new cluster gets them: a control plane has twice the bytes to wait for. */
export function serviceNodes({ hosts }: Cluster): Host[] {
  const able = hosts.filter((host) => isNode(host) && nodeTaints(host).every(isTolerated));
  return [...able.filter((host) => !isControlPlane(host)), ...able.filter(isControlPlane)];
}

/** The hosts of the cluster that connect to a port of a component on others; what else `anyone` may be does not belong to the cluster. */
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
      // Only the API: a load balancer of the user's own stands between it and the nodes.
      return cluster.api.endpoint === 'node-local' ? cluster.hosts.filter(isNode) : [];
  }
}

/** The address that the cluster's own traffic uses. Normalised clusters have one for every host. */
export function nodeAddress(host: Host): string {
  if (host.privateAddress === undefined) throw bug(`${host.name} has no private address: the cluster is not normalised`);
  return host.privateAddress;
}

/** Where other hosts reach its member of etcd as clients. */
export const etcdClientUrl = (host: Host): string => `https://${nodeAddress(host)}:2379`;

/** The Service `kubernetes` in `default` has the first address of the range (kube-apiserver's own rule). */
export const apiServiceAddress = (cluster: Cluster): string => nthAddress(cluster.network.serviceCidr, 1);
/** By convention of kubeadm the tenth. */
export const dnsServiceAddress = (cluster: Cluster): string => dnsAddressIn(cluster.network.serviceCidr);

/** What nodes talk to: a load balancer of the user's own, or the one on each node. */
export function nodeApiServer(cluster: Cluster): string {
  const { endpoint } = cluster.api;
  return endpoint === 'node-local' ? `https://127.0.0.1:${API_ENDPOINT_PORT}` : `https://${endpoint.host}:${endpoint.port}`;
}

/**
 * Seconds for which an API server that ends serves on, so that load balancers notice it before. Those on the nodes give what it refuses to another one at once, so that it
 * does not matter where some of many notice later.
 */
export const noticeSeconds = ({ api: { endpoint } }: Cluster): number => (endpoint === 'node-local' ? 4 : endpoint.noticeSeconds);

export const API_PORT = 6443;

/** What runs on a control plane talks to the API server beside it. */
export const localApiServer = `https://127.0.0.1:${API_PORT}`;

export const API_ENDPOINT_PORT = 6444;
export const BIN = '/opt/slipway/bin';
/** kubectl with rights that no binding can take away; only on control planes. Its cache is not left in somebody's home. */
export const KUBECTL = `${BIN}/kubectl --kubeconfig=/etc/kubernetes/super-admin.conf --cache-dir=/run/slipway/kubectl`;
/**
 * For how many objects one call of kubectl asks without a pause. Beyond them it asks for five in a second, whatever the API server could do, and no flag
 * changes that (client-go, DefaultBurst and DefaultQPS in rest/config.go).
 */
export const KUBECTL_BURST = 10;
export const PKI = '/etc/kubernetes/pki';
/** Commands with what they need to know, for whoever works on a host. */
export const TOOLS = '/etc/slipway/tools';
export const UNITS = '/etc/systemd/system';
/** Namespaces of verifications begin like this. */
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

/** What the pods of a node are connected to. */
export const BRIDGE = 'cni0';

/** Whether an interface of this name is one that flannel, the CNI bridge or kube-proxy makes. */
export const isOfPodNetwork = (name: string): boolean => /^(cni0|flannel[.\w-]*|kube-(ipvs0|dummy-if)|veth.*)$/.test(name);
