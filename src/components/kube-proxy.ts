import { sh } from '../base/quote.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Component, Flag, PackageUse } from './component.ts';
import { clientCertificate, kubeconfig } from './kubernetes-client.ts';
import { BIN, isNode, nodeAddress, nodeApiServer, UNITS } from './topology.ts';

/** Where kube-bench looks for it. */
export const PROXY_KUBECONFIG = '/etc/kubernetes/proxy.conf';
export const PROXY_UNIT_FILE = `${UNITS}/kube-proxy.service`;
export const PROXY_METRICS_PORT = 10249;
/** The interface that holds all Service addresses in ipvs mode. */
export const IPVS_LINK = 'kube-ipvs0';

/** For hosts that may not change the kernel's conntrack limits. */
const CONNTRACK_AS_IT_IS: readonly Flag[] = [
  { name: 'conntrack-max-per-core', value: '0' },
  { name: 'conntrack-tcp-timeout-established', value: '0s' },
  { name: 'conntrack-tcp-timeout-close-wait', value: '0s' },
];

/**
 * For each mode, the leftovers of another mode that interfere with it (kubernetes, platformCleanup in cmd/kube-proxy/app/server_linux.go).
 */
const LEFTOVERS = {
  iptables: { by: 'ipvs', harm: 'leading Services to the pods that they had then', isGone: sh`[ ! -e /sys/class/net/${IPVS_LINK} ]` },
  // Tests the jump, not the chain: when both modes have rules, --cleanup cannot delete the chains and would run at every start.
  ipvs: {
    by: 'iptables',
    harm: 'refusing Services that had no pods then',
    isGone: '! iptables -w -S INPUT | grep -q KUBE-EXTERNAL-SERVICES',
  },
  nftables: undefined,
};

/** The tools that kube-proxy runs. iptables is installed by the forwarding component. */
function kubeProxyPackages({ network }: Cluster): readonly PackageUse[] {
  const { mode } = network.proxy;
  if (mode === 'nftables') return [{ name: 'nftables', provides: ['nft'] }];
  return mode === 'ipvs' ? [{ name: 'ipset', provides: ['ipset'] }] : [];
}

export const PROXY_UNIT = 'kube-proxy.service';

export const kubeProxy: Component = {
  name: 'kube-proxy',
  summary: 'Routes Service traffic on every node.',
  runsOn: isNode,
  rollout: 'batches',
  packages: kubeProxyPackages,
  ownedPaths: [PROXY_UNIT_FILE],
  leaves: {
    links: [IPVS_LINK],
    chains: ['KUBE'],
    tables: ['kube-proxy'],
    // kubernetes, cmd/kube-proxy/app/conntrack.go and pkg/proxy/ipvs/proxier.go
    sysctls: [
      ...['max', 'tcp_timeout_established', 'tcp_timeout_close_wait'].map((name) => `net.netfilter.nf_conntrack_${name}`),
      ...['conntrack', 'conn_reuse_mode', 'expire_nodest_conn', 'expire_quiescent_template'].map((name) => `net.ipv4.vs.${name}`),
      // Set only with the custom flags ipvs-strict-arp and iptables-localhost-nodeports.
      ...['arp_ignore', 'arp_announce', 'route_localnet'].map((name) => `net.ipv4.conf.all.${name}`),
    ],
  },
  declare({ cluster, host, facts }) {
    const identity = { name: 'kube-proxy', user: 'system:kube-proxy', server: nodeApiServer(cluster) };
    return {
      artifacts: ['kube-proxy'],
      packages: kubeProxyPackages(cluster),
      files: [kubeconfig(identity, PROXY_KUBECONFIG)],
      certificates: [clientCertificate(identity)],
      unit: {
        name: PROXY_UNIT,
        path: PROXY_UNIT_FILE,
        template: 'kube-proxy/kube-proxy.service.hbs',
        data: { binary: `${BIN}/kube-proxy`, left: LEFTOVERS[cluster.network.proxy.mode] },
        reads: ['authority:kubernetes'],
        // No --config: with it kube-proxy ignores nearly all flags, those of the cluster file too.
        flags: [
          { name: 'kubeconfig', value: PROXY_KUBECONFIG },
          { name: 'proxy-mode', value: cluster.network.proxy.mode },
          { name: 'hostname-override', value: host.name },
          // Nothing is bound to this address. Without it, before 1.37, kube-proxy and the nftables NodePorts keep using
          // the node's previous address.
          { name: 'bind-address', value: nodeAddress(host) },
          { name: 'cluster-cidr', value: cluster.network.podCidr },
          { name: 'detect-local-mode', value: 'ClusterCIDR' },
          { name: 'metrics-bind-address', value: `127.0.0.1:${PROXY_METRICS_PORT}` },
          { name: 'healthz-bind-address', value: '127.0.0.1:10256' },
          // This would need route_localnet, which lets neighboring hosts reach services that listen only on this host's loopback.
          { name: 'iptables-localhost-nodeports', value: 'false' },
          ...(facts.kernelFeatures.conntrackWritable ? [] : CONNTRACK_AS_IT_IS),
        ],
      },
      ports: [
        { port: PROXY_METRICS_PORT, protocol: 'tcp', from: 'local', purpose: 'kube-proxy metrics' },
        { port: 10256, protocol: 'tcp', from: 'local', purpose: 'kube-proxy health' },
      ],
      health: { scheme: 'http', port: 10256, path: '/healthz' },
    };
  },
};
