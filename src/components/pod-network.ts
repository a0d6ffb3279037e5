import type { Cluster, Host } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';

/** What the rest of a cluster needs to know about its pod network. */
export interface PodNetwork {
  kind: 'network';
  name: Cluster['network']['provider'];
  /** The component that connects each node, by name; its unit is `NAME.service`. Undefined: the user installs the network. */
  daemon?: string;
  addressFamilies: readonly ('IPv4' | 'IPv6')[];
  /** Whether it creates a network interface with this name. */
  ownsInterface(name: string): boolean;
  encapsulation(cluster: Cluster): Encapsulation;
  traffic(cluster: Cluster): PodTraffic;
  /** The source address of a node's overlay packets, if that is not its private address. */
  overlaySource?(cluster: Cluster, host: Host, facts: Facts | undefined): string | undefined;
  enforcesPolicy(cluster: Cluster): boolean;
  replacesKubeProxy(cluster: Cluster): boolean;
  /** Whether it leases the nodes' subnets in etcd. Every node is then a client of etcd, and the controller manager allocates none. */
  leasesInEtcd(cluster: Cluster): boolean;
  /** Whether pods get their addresses from the `podCIDR` of their Node. */
  usesNodeSubnets(cluster: Cluster): boolean;
  /** The reference CNI plugins that the runtime must find. */
  cniPlugins: readonly string[];
  /** A CNI configuration that must exist before the runtime reads the directory, so that no pod starts on another network. */
  cniPlaceholder?(facts: Facts): { path: string; template: string } | undefined;
  /** Data for templates/cluster/access.yaml.hbs: the identities of its daemons. */
  access?: Readonly<Record<string, string>>;
  /** What verification advises when pods get no network, do not reach each other or the outside, or a policy has no effect. */
  hints: Readonly<Record<'setup' | 'connectivity' | 'egress' | 'policy', string>>;
}

export interface Encapsulation {
  /** For messages. */
  name: string;
  /** Bytes that it adds to each packet. */
  overhead: number;
  /** The field of the cluster file that sets the MTU of pods, if there is one, and its value. */
  mtuField?: string | undefined;
  mtu?: number | undefined;
}

/** How pod traffic passes a node, for its firewall rules. */
export interface PodTraffic {
  /** The bridge of the node's pods, and the interface that leads to other nodes. */
  bridge?: string | undefined;
  tunnel?: string | undefined;
  /** All interfaces on which pod addresses appear; empty: any. */
  interfaces: readonly string[];
  /** The UDP port of an unauthenticated overlay, which only nodes may reach. */
  overlayPort?: number | undefined;
  /** Ports to open between nodes, besides those of its components. */
  peerPorts?: readonly { port: number; protocol: 'tcp' | 'udp' }[];
  /** Whether its daemon must be restarted when the node's interface is re-created. */
  boundToInterface?: boolean;
  /** Whether it filters in the FORWARD chain with rules that Slipway does not know, which must then come first. */
  filtersForwarding?: boolean;
  /** The files from which hostPort rules are restored after a flush: the CNI configuration, and the prefix of the cached results. */
  hostPorts?: { config: string; results: string };
}
