import { hasFirewall } from '../../../components/forwarding.ts';
import type { PodTraffic } from '../../../components/pod-network.ts';
import { isUnexplained } from '../../../checks/preflight/leftovers.ts';
import { finding, isOurs, list, perNode } from '../../../checks/preflight/preflight.ts';
import { verdictOf, warning, type VerifyCheck } from '../../../checks/verify/verify.ts';
import type { Provider } from '../../provider.ts';

/** The default ports of common CNI plugins: BGP, Cilium's health check and Calico's Typha; VXLAN, Geneve and WireGuard. */
const PEER_PORTS: NonNullable<PodTraffic['peerPorts']> = [
  ...[179, 4240, 5473].map((port) => ({ port, protocol: 'tcp' as const })),
  ...[4789, 6081, 8472, 51820, 51871].map((port) => ({ port, protocol: 'udp' as const })),
];

/** The interfaces that common CNI plugins create. */
const INTERFACES = /^(antrea-|cali|cilium_|cni\d|flannel|kube-bridge|lxc|tunl0|veth|vxlan\.calico|wireguard\.cali)/;

const cni: VerifyCheck = {
  id: 'cni',
  title: 'A pod network is installed',
  glanced: true,
  applies: ({ podNetworkMissing }) => podNetworkMissing === true,
  run: (context) => cni.quick!(context),
  // The next step is in the message, because a run shows no hints for warnings.
  quick: ({ cluster }) =>
    verdictOf(
      warning(
        [],
        `not yet, so nodes are NotReady. Next, install a CNI plugin for the pod CIDR ${cluster.network.podCidr} and run slipway verify`,
        {
          hint: 'add the plugin to spec.addons and run slipway apply, or install it with your own tools; until then only hostNetwork pods can run',
        },
      ),
    ),
};

/** The user installs a CNI plugin. Slipway keeps out of its way, and assumes only that pods get addresses from `podCidr`. */
export const noNetwork: Provider = {
  kind: 'network',
  name: 'none',
  addressFamilies: ['IPv4'],
  ownsInterface: (name) => INTERFACES.test(name),
  encapsulation: () => ({ name: 'the pod network', overhead: 0 }),
  traffic: () => ({ interfaces: [], peerPorts: PEER_PORTS, filtersForwarding: true }),
  enforcesPolicy: ({ network }) => network.networkPolicy,
  replacesKubeProxy: () => false,
  leasesInEtcd: () => false,
  usesNodeSubnets: () => false,
  cniPlugins: [],

  plan: () => [],
  registerScript: 'systemctl restart --no-block kubelet.service\nsystemctl try-restart --no-block kube-proxy.service\n',

  preflight: {
    leftovers: (context) =>
      perNode(context, ({ name }, facts) => {
        const paths = facts.leftovers.flatMap(({ of, path }) => (of === 'cni' ? path : []));
        return [
          isUnexplained(facts) && paths.length > 0
            ? finding('warning', name, {
                what: `pods will use the CNI configuration that is already there: ${list(paths)}`,
                hint: 'If it is left from an earlier cluster, remove it: no pod would start.',
              })
            : undefined,
        ];
      }),
    firewall: (context) =>
      perNode(context, ({ name }, facts) => [
        hasFirewall(facts) && !isOurs(facts)
          ? finding('warning', name, {
              what: `its firewall will allow only the usual ports of CNI plugins between nodes: ${list(PEER_PORTS.map(({ port, protocol }) => `${port}/${protocol}`))}`,
              hint: 'If your CNI plugin uses other ports, or IP-in-IP, allow them from the other nodes yourself.',
            })
          : undefined,
      ]),
  },
  verifyChecks: { nodes: [cni] },
  hints: {
    setup: 'check the pods of your CNI plugin, and /etc/cni/net.d on the host',
    connectivity: 'check the pods of your CNI plugin, and that firewalls between the hosts allow its ports',
    egress: 'your CNI plugin must masquerade outbound pod traffic, unless your network routes the pod CIDR',
    policy: 'enable NetworkPolicy in your CNI plugin; if it has no such feature, set spec.network.networkPolicy: false',
  },
};
