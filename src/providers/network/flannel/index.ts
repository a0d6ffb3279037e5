import { scriptOf } from '../../../base/scripts.ts';
import { controlPlanes } from '../../../components/topology.ts';
import type { Provider } from '../../provider.ts';
import { backendChanges, hasOtherBackend, unsettledBackend } from './backends.ts';
import { CNI_CONFIG, needsCniPlaceholder } from './cni-config.ts';
import { FLANNEL_STORE_PROBE, flannelStore, removeEtcdUser, removeLease, storeStep } from './etcd-store.ts';
import { CONFIG, flanneld, flannelGroup, leasesInEtcd } from './flanneld.ts';
import { KUBE_ROUTER_USER, kubeRouter } from './kube-router.ts';
import { canFindPods, loosePodsProbe } from './loose-pods.ts';
import { networkPolicy, startsEnforcingPolicy } from './network-policy.ts';
import { preflight } from './preflight.ts';
import { lostCniFiles, reconnect, STARTUP_FILES } from './reconnect.ts';
import { withRunningSettings } from './settings.ts';
import { gateNote, installFlanneld, needsRegistration, updateEtcdMembers } from './steps.ts';
import { encapsulation, overlaySource, traffic } from './traffic.ts';
import { kubeRouter as kubeRouterCheck } from './verify-kube-router.ts';
import { podLinks } from './verify-pod-links.ts';
import { flannel as routesCheck } from './verify-routes.ts';

/** flanneld as a unit on every node, with kube-router for NetworkPolicy. */
export const flannelNetwork: Provider = {
  kind: 'network',
  name: 'flannel',
  daemon: flanneld.name,
  components: { kubelet: [flanneld], 'kube-proxy': [kubeRouter] },
  addressFamilies: ['IPv4'],
  ownsInterface: (name) => /^(cni0|flannel[.\w-]*|veth.*)$/.test(name),
  encapsulation,
  traffic,
  overlaySource,
  enforcesPolicy: ({ network }) => network.networkPolicy,
  replacesKubeProxy: () => false,
  leasesInEtcd,
  usesNodeSubnets: (cluster) => !leasesInEtcd(cluster),
  cniPlugins: ['bandwidth', 'bridge', 'host-local', 'loopback', 'portmap'],
  cniPlaceholder: (facts) => (needsCniPlaceholder(facts) ? { path: CNI_CONFIG, template: 'flanneld/placeholder.conflist.hbs' } : undefined),
  access: { flannelGroup, kubeRouter: KUBE_ROUTER_USER },
  programDirectories: [CONFIG],
  startupFiles: STARTUP_FILES,
  probes: (setup) => (canFindPods(setup) ? [loosePodsProbe(setup)] : []),
  queries: () => [FLANNEL_STORE_PROBE],

  plan: installFlanneld,
  phases: { 'api-endpoint': [flannelStore], forwarding: [networkPolicy] },
  registerScript: scriptOf('phases/pod-cgroups') + scriptOf('phases/register-node'),
  needsRegistration,
  outage: (context, host, component) =>
    component === flanneld && hasOtherBackend(context, host)
      ? 'pods on different nodes do not reach each other until all have the new backend'
      : undefined,
  gateNote,
  withRunningSettings,
  refusedChanges: backendChanges,
  refusedRemoval: unsettledBackend,
  startsEnforcingPolicy,
  etcdSetup: ({ cluster }) => controlPlanes(cluster).map(storeStep),
  afterEtcdChange: updateEtcdMembers,
  removeNode: removeLease,
  removeEtcdMember: removeEtcdUser,
  lostCniFiles,
  reconnect,

  preflight,
  verifyChecks: { nodes: [routesCheck, podLinks], 'kube-proxy': [kubeRouterCheck] },
  hints: {
    setup: 'check flanneld and /etc/cni/net.d on the host; slipway repair restores deleted files',
    connectivity: 'see the forwarding and flannel checks of these hosts; between hosts, UDP port 8472 (vxlan) must pass',
    egress:
      "outbound pod traffic uses the address of the node (flannel's rules in POSTROUTING), and is forwarded: see the forwarding check",
    policy: 'journalctl -u kube-router on the node shows why; the kernel needs ipset, and the iptables modules set, physdev and NFLOG',
  },
};
