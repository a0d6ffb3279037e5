import type { Encapsulation, PodTraffic } from '../../../components/pod-network.ts';
import { isNode } from '../../../components/topology.ts';
import { isIPv4 } from '../../../config/addresses.ts';
import type { Cluster, Host } from '../../../config/cluster.ts';
import { takesMtu } from '../../../config/rules/network.ts';
import type { Facts } from '../../../facts/facts.ts';
import { BRIDGE, CNI_CONFIG } from './cni-config.ts';
import { backendPorts, CNI_RESULTS, flannelLinks, masquerades } from './flanneld.ts';

/** Bytes that each backend adds to a packet, over IPv4. */
const OVERHEAD = { vxlan: 50, wireguard: 60, udp: 28, 'host-gw': 0 } as const;

export const encapsulation = ({ network: { flannel } }: Cluster): Encapsulation => ({
  name: flannel.backend,
  overhead: OVERHEAD[flannel.backend],
  mtuField: takesMtu(flannel) ? 'network.flannel.mtu' : undefined,
  mtu: flannel.mtu,
});

/** WireGuard authenticates its peers itself. */
const overlayPort = ({ network: { flannel } }: Cluster): number | undefined =>
  flannel.backend === 'wireguard' ? undefined : backendPorts(flannel.backend)[0]?.port;

export function traffic(cluster: Cluster): PodTraffic {
  const { backend } = cluster.network.flannel;
  const tunnel = flannelLinks[backend];
  return {
    bridge: BRIDGE,
    tunnel,
    // Without masquerading, pods reach nodes with their own addresses.
    interfaces: tunnel === undefined || !masquerades(cluster) ? [] : [BRIDGE, tunnel],
    overlayPort: overlayPort(cluster),
    boundToInterface: backend === 'vxlan' || backend === 'host-gw',
    hostPorts: { config: CNI_CONFIG, results: CNI_RESULTS },
  };
}

/** flanneld sends from the first address of its interface. */
export function overlaySource(cluster: Cluster, host: Host, facts: Facts | undefined): string | undefined {
  if (overlayPort(cluster) === undefined || !isNode(host)) return undefined;
  const addresses = facts?.interfaces.find(({ name }) => name === host.interface)?.addresses.map(({ address }) => address) ?? [];
  if (addresses.some((address) => address === host.privateAddress)) return undefined;
  return addresses.find((address) => isIPv4(address) && !address.startsWith('169.254.')) ?? addresses.find(isIPv4);
}
