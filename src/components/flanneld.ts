import type { Cluster, Host } from '../config/cluster.ts';
import { hasDnsCache } from '../config/dns-cache.ts';
import { isOff } from '../config/flags.ts';
import type { Facts } from '../facts/facts.ts';
import type { Component, Flag, PortSpec } from './component.ts';
import { CNI_CONFIG, needsCniPlaceholder } from './cni.ts';
import { DNS_CACHE } from './dns-cache.ts';
import { flannelGroup } from './groups.ts';
import { clientCertificate, kubeconfig } from './kubernetes-client.ts';
import { BIN, etcdClientUrl, etcdMembers, isNode, leasesInEtcd, nodeAddress, nodeApiServer, UNITS } from './topology.ts';

const CONFIG = '/etc/flannel';
const KUBECONFIG = `${CONFIG}/kubeconfig`;
export const NETWORK = `${CONFIG}/net-conf.json`;
const CLEAR = `${CONFIG}/clear-other-backends`;

/** Whether what pods send elsewhere gets the address of their node. */
export const masquerades = ({ components }: Cluster): boolean => !isOff(components['flanneld']?.args['ip-masq']);

const TELL_NETWORKD = `${CONFIG}/tell-networkd`;

/** Daemons that would look after our links too: where they are told not to, and how they read that. */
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
    // To reload all would have it write /etc/resolv.conf anew, whoever has written that since.
    tell: '/usr/bin/nmcli general reload conf',
  },
} as const;
const networkd = managers['systemd-networkd'];

/** Where flanneld tells the node's part of the pod network. */
export const SUBNET_FILE = '/run/flannel/subnet.env';
/** Where host-local has a file for each address that a pod has. */
export const LEASES = '/var/lib/cni/networks/slipway';
/** Begins the names of the files in which containerd keeps, for each pod, what the CNI plugins were given and have answered. */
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

/** By which link packets of pods reach other nodes, by backend; host-gw has none of its own. */
export const flannelLinks = {
  vxlan: 'flannel.1',
  wireguard: 'flannel-wg',
  udp: 'flannel0',
  'host-gw': undefined,
} as const satisfies Record<Cluster['network']['flannel']['backend'], string | undefined>;

const LINKS = Object.values(flannelLinks).filter((link) => link !== undefined);

/** Bytes that flanneld takes off the MTU which it is given, before pods get it (flannel 0.28, pkg/backend). The other backends are given none. */
const TAKEN_OFF: Partial<Record<keyof typeof flannelLinks, number>> = { vxlan: 50, wireguard: 80 };

/** The MTU of the cluster file by that of net-conf.json, in bytes. */
export const podMtu = (backend: keyof typeof flannelLinks, given: number): number => given - (TAKEN_OFF[backend] ?? 0);

/** What net-conf.json is made of. */
export function flannelConfig(cluster: Cluster): Readonly<Record<string, unknown>> {
  const { podCidr, nodeCidrMaskSize, flannel } = cluster.network;
  const mtu = flannel.mtu && flannel.mtu + (TAKEN_OFF[flannel.backend] ?? 0);
  // From the API every node's subnet comes with its size.
  return { podCidr, backend: flannel.backend, mtu, subnetLength: leasesInEtcd(cluster) ? nodeCidrMaskSize : undefined };
}

export const flanneld: Component = {
  name: 'flanneld',
  summary: 'The pod network; writes the node’s CNI configuration when the network is up.',
  runsOn: isNode,
  rollout: 'batches',
  ownedPaths: [CONFIG, `${UNITS}/flanneld.service`, CNI_CONFIG, AT_BOOT, ...Object.values(managers).map(({ path }) => path)],
  leaves: { links: LINKS, chains: ['FLANNEL'] },
  declare({ cluster, host, facts }) {
    const present = (facts.networkManagers ?? []).map((name) => managers[name]);
    // One user, as what the role is bound to; by its groups access.yaml lets it write its own node alone.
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
      artefacts: ['flanneld'],
      directories: [{ path: CONFIG, mode: '0700' }],
      files: [
        ...(inEtcd ? [{ path: etcdStore.authority, from: { ref: 'authority:etcd' } } as const] : [kubeconfig(identity, KUBECONFIG)]),
        // In etcd a copy of it is what counts, and this one restarts flanneld when it changes.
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
        // networkd is no root.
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
        name: 'flanneld.service',
        path: `${UNITS}/flanneld.service`,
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
          // The forwarding component does it, in a chain of its own and at the right place.
          { name: 'iptables-forward-rules', value: 'false' },
        ],
      },
      ports: backendPorts(cluster.network.flannel.backend),
    };
  },
};

/**
 * Of an interface that it is given by name flanneld takes the first address, which may be a virtual one or another network's: `host-gw` does not start then,
 * and `udp` listens there. Given an address, it takes that, and the first interface that has it.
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
 * Less than the five that API servers keep of etcd's history, so that a watch can go on where it was. One that cannot lists the subnets anew, which overlooks
 * a new MAC address or key, and makes flanneld deaf for some minutes (flannel 0.28.11, Reset in pkg/lease/lease.go).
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
