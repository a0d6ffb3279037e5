import type { Component, PackageUse } from '../../../components/component.ts';
import { clientCertificate, kubeconfig } from '../../../components/kubernetes-client.ts';
import { BIN, isNode, nodeApiServer, UNITS } from '../../../components/topology.ts';

export const KUBE_ROUTER_UNIT = 'kube-router.service';
export const KUBE_ROUTER_UNIT_FILE = `${UNITS}/${KUBE_ROUTER_UNIT}`;
/** The API user of all nodes' kube-router daemons. */
export const KUBE_ROUTER_USER = 'slipway-kube-router';

const CONFIG = '/etc/slipway/kube-router';
const KUBECONFIG = `${CONFIG}/kubeconfig`;
/** First in the unit's PATH. */
const WRAPPERS = `${CONFIG}/bin`;
const HEALTH_PORT = 20244;

/** iptables is installed by the forwarding component. */
const packages: readonly PackageUse[] = [{ name: 'ipset', provides: ['ipset'] }];

/**
 * flannel does not implement NetworkPolicy, so kube-router does, with all its other controllers off. It uses iptables whatever the mode of
 * kube-proxy: its nftables backend is experimental.
 */
export const kubeRouter: Component = {
  name: 'kube-router',
  summary: 'Enforces NetworkPolicy on every node.',
  runsOn: (host, { network }) => isNode(host) && network.networkPolicy,
  rollout: 'batches',
  optionalArtifacts: ['kube-router'],
  packages: () => packages,
  needsAccess: true,
  ownedPaths: [CONFIG, KUBE_ROUTER_UNIT_FILE],
  leaves: {
    chains: ['KUBE-ROUTER', 'KUBE-NWPLCY', 'KUBE-POD-FW', 'SLIPWAY-POLICY'],
    ipsets: ['KUBE-SRC', 'KUBE-DST', 'kube-router'],
  },
  declare({ cluster, host }) {
    const identity = { name: 'kube-router', user: KUBE_ROUTER_USER, server: nodeApiServer(cluster) };
    return {
      artifacts: ['kube-router'],
      packages,
      directories: [CONFIG, WRAPPERS].map((path) => ({ path, mode: '0700' })),
      files: [
        kubeconfig(identity, KUBECONFIG),
        { path: `${WRAPPERS}/iptables`, from: { template: 'kube-router/iptables.sh.hbs', data: {} }, mode: '0700' },
      ],
      certificates: [clientCertificate(identity)],
      unit: {
        name: KUBE_ROUTER_UNIT,
        path: KUBE_ROUTER_UNIT_FILE,
        template: 'kube-router/kube-router.service.hbs',
        data: { binary: `${BIN}/kube-router`, wrappers: WRAPPERS },
        reads: ['authority:kubernetes'],
        flags: [
          { name: 'kubeconfig', value: KUBECONFIG },
          { name: 'hostname-override', value: host.name },
          { name: 'run-firewall', value: 'true' },
          { name: 'run-router', value: 'false' },
          { name: 'run-service-proxy', value: 'false' },
          { name: 'enable-cni', value: 'false' },
          // It concerns only the controllers that are off, and would warn that all LoadBalancer addresses are rejected.
          { name: 'strict-external-ip-validation', value: 'false' },
          { name: 'service-cluster-ip-range', value: cluster.network.serviceCidr },
          // Each sync also restores rules that were deleted, or overtaken by another program's. The default is five minutes.
          { name: 'iptables-sync-period', value: '1m' },
          { name: 'health-addr', value: '127.0.0.1' },
          { name: 'health-port', value: String(HEALTH_PORT) },
        ],
      },
      ports: [{ port: HEALTH_PORT, protocol: 'tcp', from: 'local', purpose: 'kube-router health' }],
      health: { scheme: 'http', port: HEALTH_PORT, path: '/healthz' },
    };
  },
};
