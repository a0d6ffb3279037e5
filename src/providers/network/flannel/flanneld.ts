import { sh } from '../../../base/quote.ts';
import type { Cluster, Host } from '../../../config/cluster.ts';
import { hasDnsCache } from '../../../config/dns-cache.ts';
import { isOff } from '../../../config/flags.ts';
import type { Facts } from '../../../facts/facts.ts';
import type { Component, Flag, PortSpec } from '../../../components/component.ts';
import { DNS_CACHE } from '../../../components/dns-cache.ts';
import { clientCertificate, kubeconfig } from '../../../components/kubernetes-client.ts';
import { BIN, etcdClientUrl, etcdMembers, isNode, nodeAddress, nodeApiServer, UNITS } from '../../../components/topology.ts';
import { BRIDGE, CNI_CONFIG, needsCniPlaceholder } from './cni-config.ts';

export const FLANNELD_UNIT = 'flanneld.service';
/** The group of all flannel daemons. Each is also in a group of its own, which ends with the node's name. */
export const flannelGroup = 'slipway:flannel';

/** Whether flannel keeps its leases in etcd, and so is a client of it on every node. */
export const leasesInEtcd = ({ network }: Cluster): boolean => network.flannel.store === 'etcd';

export const CONFIG = '/etc/flannel';
const KUBECONFIG = `${CONFIG}/kubeconfig`;
export const NETWORK = `${CONFIG}/net-conf.json`;
const CLEAR = `${CONFIG}/clear-other-backends`;

/** Whether outbound pod traffic is masqueraded with the node's address. */
export const masquerades = ({ components }: Cluster): boolean => !isOff(components['flanneld']?.args['ip-masq']);

const TELL_NETWORKD = `${CONFIG}/tell-networkd`;

/** Network managers that would also configure flannel's interfaces: the file that excludes these, and the command that loads it. */
const managers = {
  // Sorts before others: the first file that matches a link counts.
  'systemd-networkd': {
    path: '/etc/systemd/network/00-slipway.network',
    template: 'flanneld/networkd.network.hbs',
    tell: TELL_NETWORKD,
  },
  NetworkManager: {
    path: '/etc/NetworkManager/conf.d/slipway.conf',
    template: 'flanneld/network-manager.conf.hbs',
    // A full reload would overwrite /etc/resolv.conf.
    tell: '/usr/bin/nmcli general reload conf',
  },
} as const;
const networkd = managers['systemd-networkd'];

/** Where flanneld writes the node's subnet. */
export const SUBNET_FILE = '/run/flannel/subnet.env';
/** The directory in which host-local keeps a file for each allocated pod address. */
export const LEASES = '/var/lib/cni/networks/slipway';
/** The prefix of the files in which the runtime caches each pod's CNI arguments and results. */
export const CNI_RESULTS = '/var/lib/cni/results/slipway';
const AT_BOOT = '/etc/tmpfiles.d/slipway-cni.conf';

/** etcd as the store: `user` may read and write below `prefix`, and nothing else. */
export const etcdStore = {
  user: 'slipway-flannel',
  prefix: '/coreos.com/network',
  authority: `${CONFIG}/etcd-ca.crt`,
  certificate: `${CONFIG}/etcd.crt`,
  key: `${CONFIG}/etcd.key`,
} as const;

/** The interface that carries pod traffic to other nodes, by backend. host-gw has none. */
export const flannelLinks = {
  vxlan: 'flannel.1',
  wireguard: 'flannel-wg',
  udp: 'flannel0',
  'host-gw': undefined,
} as const satisfies Record<Cluster['network']['flannel']['backend'], string | undefined>;

const LINKS = Object.values(flannelLinks).filter((link) => link !== undefined);

/** Bytes that flanneld subtracts from its configured MTU to get the pod MTU (flannel 0.28, pkg/backend). The other backends take no MTU. */
const MTU_REDUCTION: Partial<Record<keyof typeof flannelLinks, number>> = { vxlan: 50, wireguard: 80 };

/** Converts the MTU of net-conf.json to the pod MTU of the cluster file, in bytes. */
export const podMtu = (backend: keyof typeof flannelLinks, given: number): number => given - (MTU_REDUCTION[backend] ?? 0);

/** The template data of net-conf.json. */
export function flannelConfig(cluster: Cluster): Readonly<Record<string, unknown>> {
  const { podCidr, nodeCidrMaskSize, flannel } = cluster.network;
  const mtu = flannel.mtu && flannel.mtu + (MTU_REDUCTION[flannel.backend] ?? 0);
  // With the Kubernetes store, each node's podCIDR already includes the subnet length.
  return { podCidr, backend: flannel.backend, mtu, subnetLength: leasesInEtcd(cluster) ? nodeCidrMaskSize : undefined };
}

export const flanneld: Component = {
  name: 'flanneld',
  summary: 'The pod network; writes the node’s CNI configuration when the network is up.',
  runsOn: isNode,
  rollout: 'batches',
  ownedPaths: [CONFIG, `${UNITS}/${FLANNELD_UNIT}`, CNI_CONFIG, AT_BOOT, ...Object.values(managers).map(({ path }) => path)],
  optionalArtifacts: ['flanneld'],
  needsAccess: true,
  leaves: {
    links: [BRIDGE, ...LINKS],
    chains: ['FLANNEL'],
    networkFiles: [SUBNET_FILE, CNI_CONFIG, `${CNI_CONFIG}.new`, LEASES],
    routedNetworks: [sh`sed -n 's/^FLANNEL_NETWORK=//p' ${SUBNET_FILE}`],
  },
  declare({ cluster, host, facts }) {
    const present = (facts.networkManagers ?? []).map((name) => managers[name]);
    // All nodes share the user that the role is bound to. Through the groups, access.yaml lets each one write only its own Node.
    const identity = {
      name: 'flannel-node',
      user: 'slipway-flannel',
      groups: [flannelGroup, `${flannelGroup}:${host.name}`],
      server: nodeApiServer(cluster),
    };
    const inEtcd = leasesInEtcd(cluster);
    const { podCidr, nodeCidrMaskSize: prefix, flannel } = cluster.network;
    const link = flannelLinks[flannel.backend];
    const dnsCache = hasDnsCache(cluster) ? DNS_CACHE : undefined;
    const others = {
      link,
      links: LINKS.filter((other) => other !== link),
      podCidr,
      prefix,
      unmasked: !masquerades(cluster),
      encrypted: flannel.backend === 'wireguard',
    };
    return {
      artifacts: ['flanneld'],
      directories: [{ path: CONFIG, mode: '0700' }],
      files: [
        ...(inEtcd ? [{ path: etcdStore.authority, from: { ref: 'authority:etcd' } } as const] : [kubeconfig(identity, KUBECONFIG)]),
        // With the etcd store flanneld reads the copy in etcd, and this file only triggers a restart when it changes.
        { path: NETWORK, from: { template: 'flanneld/net-conf.json.hbs', data: flannelConfig(cluster) } },
        { path: CLEAR, from: { template: 'flanneld/clear-other-backends.sh.hbs', data: others }, mode: '0700' },
        {
          path: `${CONFIG}/write-cni-config`,
          from: { template: 'flanneld/write-cni-config.sh.hbs', data: { path: CNI_CONFIG, link, dnsCache, leases: LEASES } },
          mode: '0700',
        },
        {
          path: AT_BOOT,
          from: {
            template: 'flanneld/at-boot.conf.hbs',
            data: { path: CNI_CONFIG, leases: LEASES, placeholder: needsCniPlaceholder(facts) },
          },
          mode: '0644',
          reloaded: true,
        },
        // World-readable, because networkd does not run as root.
        ...present.map(({ path, template }) => ({ path, from: { template, data: {} }, mode: '0644' })),
        ...(present.includes(networkd)
          ? [{ path: TELL_NETWORKD, from: { template: 'flanneld/tell-networkd.sh.hbs', data: { file: networkd.path } }, mode: '0700' }]
          : []),
      ],
      certificates: inEtcd
        ? [
            {
              ...clientCertificate({ name: 'flannel-etcd', user: etcdStore.user }),
              authority: 'etcd-client',
              certificatePath: etcdStore.certificate,
              keyPath: etcdStore.key,
            },
          ]
        : [clientCertificate(identity)],
      unit: {
        name: FLANNELD_UNIT,
        path: `${UNITS}/${FLANNELD_UNIT}`,
        template: 'flanneld/flanneld.service.hbs',
        creates: ['/run/flannel'],
        data: {
          binary: `${BIN}/flanneld`,
          node: host.name,
          clearOtherBackends: CLEAR,
          writeCniConfig: `${CONFIG}/write-cni-config`,
          tellManagers: present.map(({ tell }) => tell),
        },
        restartOnRenewal: inEtcd ? ['flannel-etcd'] : [],
        reads: inEtcd ? [] : ['authority:kubernetes'],
        flags: [
          ...(inEtcd ? etcdFlags(cluster) : apiFlags),
          ...(host.interface === undefined ? [] : [{ name: 'iface', value: ifaceOf(host, facts) }]),
          { name: 'public-ip', value: nodeAddress(host) },
          { name: 'ip-masq', value: 'true' },
          // The forwarding component adds these rules, in its own chain and at the right position.
          { name: 'iptables-forward-rules', value: 'false' },
        ],
      },
      ports: backendPorts(cluster.network.flannel.backend),
    };
  },
};

/**
 * Given an interface name, flanneld uses its first address, which may be a virtual IP or belong to another network: `host-gw` then fails to
 * start, and `udp` listens on the wrong address. Given an address, it uses that address and the first interface that has it.
 */
function ifaceOf(host: Host, { interfaces }: Facts): string {
  const address = nodeAddress(host);
  const first = interfaces.find(({ addresses }) => addresses.some((each) => each.address === address));
  return first?.name === host.interface ? address : host.interface!;
}

const apiFlags: readonly Flag[] = [
  { name: 'kube-subnet-mgr', value: 'true' },
  { name: 'kubeconfig-file', value: KUBECONFIG },
  { name: 'net-config-path', value: NETWORK },
];

const LEASE_MINUTES = 24 * 60;
/**
 * Less than the five minutes of etcd history that API servers keep, so that a watch can resume. A watch that cannot resume lists
 * the subnets again, which misses a new MAC address or key, and flanneld then ignores events for some minutes (flannel 0.28.11,
 * Reset in pkg/lease/lease.go).
 */
const RENEWAL_MINUTES = 4;

function etcdFlags(cluster: Cluster): Flag[] {
  return [
    {
      name: 'etcd-endpoints',
      value: etcdMembers(cluster).map(etcdClientUrl).join(','),
    },
    { name: 'etcd-prefix', value: etcdStore.prefix },
    { name: 'subnet-lease-renew-margin', value: String(LEASE_MINUTES - RENEWAL_MINUTES) },
    { name: 'etcd-cafile', value: etcdStore.authority },
    { name: 'etcd-certfile', value: etcdStore.certificate },
    { name: 'etcd-keyfile', value: etcdStore.key },
  ];
}

export function backendPorts(backend: string): PortSpec[] {
  switch (backend) {
    case 'vxlan':
      return [{ port: 8472, protocol: 'udp', from: 'nodes', purpose: 'pod network (vxlan)' }];
    case 'wireguard':
      return [{ port: 51820, protocol: 'udp', from: 'nodes', purpose: 'pod network (wireguard)' }];
    case 'udp':
      return [{ port: 8285, protocol: 'udp', from: 'nodes', purpose: 'pod network (udp)' }];
    default:
      return [];
  }
}
