import { contains, isIPv4 } from '../config/addresses.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import type { Component, FileSpec, PackageUse, PortSpec } from './component.ts';
import { CNI_PLUGINS, containerdPlace, tasksIn } from './containerd.ts';
import { CNI_CONFIG } from './cni.ts';
import { backendPorts, CNI_RESULTS, flannelLinks, masquerades } from './flanneld.ts';
import { nodePortRules } from './node-ports.ts';
import { BRIDGE, isNode, nodeAddress, servers, UNITS } from './topology.ts';

const CONFIG = '/etc/slipway/forwarding';
export const FORWARDING_UNIT = 'slipway-forwarding.service';
/** Puts in place what the host's firewall lacks. */
export const LET_IN = `${CONFIG}/apply`;
/** Lines NETWORK PROTOCOL PORT. */
export const OPENED_PORTS = `${CONFIG}/ports`;
/** One network per line: the sources that may reach the overlay port and NodePorts. */
export const NODE_NETWORKS = `${CONFIG}/node-networks`;
const RELOAD_FIREWALLD = `${CONFIG}/reload-firewalld.py`;

const BOOT_UNIT = 'slipway-forwarding-boot.service';
export const BOOT_UNIT_FILE = `${UNITS}/${BOOT_UNIT}`;

/** Units that set up rules of their own, and take away or overrule ours while they do. */
const dropIns = ['docker.service', 'nftables.service'];
const dropInDirectory = (unit: string): string => `${UNITS}/${unit}.d`;

const firewalldDropIns = dropInDirectory('firewalld.service');
const firewalldZone = '/etc/firewalld/zones/slipway-pods.xml';
const firewalldPolicy = (name: 'nodes' | 'from-pods' | 'to-pods'): string => `/etc/firewalld/policies/slipway-${name}.xml`;

/** Who may connect to what: the files that name other hosts. */
export const ADMITTED: readonly string[] = [OPENED_PORTS, NODE_NETWORKS, firewalldPolicy('nodes')];

/** The shell command that decides whether NodePorts are restricted. */
const RESTRICTS = { always: 'true', never: 'false', 'behind-firewall': 'has_firewall' } as const;

/** What it needs of the distribution. */
export const forwardingPackages: readonly PackageUse[] = [{ name: 'iptables', provides: ['iptables'] }];

/** Hosts that drop by default (docker, firewalls) are normal; only the cluster's own traffic is let through. Nothing is ever stopped or flushed. */
export const forwarding: Component = {
  name: 'forwarding',
  summary: 'Allows pod traffic and cluster ports through the host firewall, and restores the rules after a flush.',
  runsOn: () => true,
  rollout: 'batches',
  ownedPaths: [
    `${UNITS}/${FORWARDING_UNIT}`,
    BOOT_UNIT_FILE,
    ...dropIns.map(dropInDirectory),
    firewalldDropIns,
    firewalldZone,
    ...(['nodes', 'from-pods', 'to-pods'] as const).map(firewalldPolicy),
  ],
  openPaths: [...dropIns.map(dropInDirectory), firewalldDropIns],
  leaves: { chains: ['SLIPWAY'] },
  declare({ cluster, host, facts, ports }) {
    const node = isNode(host);
    const { podCidr, serviceCidr, nodeCidrs, flannel, proxy } = cluster.network;
    const open = ports.flatMap((port) => admitted(cluster, port).map((cidr) => ({ cidr, protocol: port.protocol, port: port.port })));
    const hostPorts = { config: CNI_CONFIG, results: CNI_RESULTS, plugins: CNI_PLUGINS, tasks: tasksIn(containerdPlace(facts).state) };
    const nodePorts = nodePortRules(cluster);
    const guard = { nodeNetworks: NODE_NETWORKS, overlayPort: overlayPort(cluster), nodePorts, ipvs: proxy.mode === 'ipvs' };
    const dropInDirectories = [...dropIns.map(dropInDirectory), ...(facts.firewall.firewalld ? [firewalldDropIns] : [])];
    return {
      packages: node ? forwardingPackages : [],
      directories: [{ path: CONFIG, mode: '0700' }, ...dropInDirectories.map((path) => ({ path, mode: '0755' }))],
      files: [
        {
          path: LET_IN,
          from: {
            template: 'forwarding/apply.sh.hbs',
            data: {
              podCidr,
              serviceCidr,
              ports: OPENED_PORTS,
              // The other backends are tied to no link.
              address: node && ['vxlan', 'host-gw'].includes(flannel.backend) ? nodeAddress(host) : undefined,
              tunnel: flannelLinks[flannel.backend],
              forwards: node ? 'yes' : '',
              hostPorts: node ? hostPorts : undefined,
              links: podLinks(cluster).join(' '),
              accept: node && cluster.network.forwarding === 'accept',
              metadataAccess: cluster.network.metadataAccess,
              guard: node ? guard : undefined,
              restrictsNodePorts: RESTRICTS[node ? nodePorts.restricted : 'never'],
              reloadFirewalld: RELOAD_FIREWALLD,
            },
          },
          mode: '0700',
        },
        { path: OPENED_PORTS, from: { template: 'forwarding/ports.hbs', data: { open } }, reloaded: true },
        ...(node ? [{ path: NODE_NETWORKS, from: { template: 'forwarding/node-networks.hbs', data: { nodeCidrs } }, reloaded: true }] : []),
        { path: RELOAD_FIREWALLD, from: { template: 'forwarding/reload-firewalld.py.hbs', data: {} } },
        {
          path: BOOT_UNIT_FILE,
          from: { template: 'forwarding/slipway-forwarding-boot.service.hbs', data: { apply: LET_IN } },
          mode: '0644',
        },
        ...dropIns.map((unit) => ({
          path: `${dropInDirectory(unit)}/slipway.conf`,
          from: { template: 'forwarding/drop-in.conf.hbs', data: { apply: LET_IN, flushes: unit === 'nftables.service' } },
          mode: '0644',
        })),
        ...(facts.firewall.firewalld ? firewalldFiles({ podCidr, open, node }) : []),
      ],
      unit: {
        name: FORWARDING_UNIT,
        path: `${UNITS}/${FORWARDING_UNIT}`,
        template: 'forwarding/slipway-forwarding.service.hbs',
        data: { apply: LET_IN, bootUnit: BOOT_UNIT },
      },
    };
  },
};

/** The port that every node restricts to the node networks, with or without a host firewall. WireGuard authenticates its peers itself. */
export function overlayPort({ network: { flannel } }: Cluster): number | undefined {
  return flannel.backend === 'wireguard' ? undefined : backendPorts(flannel.backend)[0]?.port;
}

/** The source address of a node's overlay packets, if it is not the private address: flanneld sends from the first address of its interface. */
export function overlaySource(cluster: Cluster, host: Host, facts: Facts | undefined): string | undefined {
  if (overlayPort(cluster) === undefined || !isNode(host)) return undefined;
  const addresses = facts?.interfaces.find(({ name }) => name === host.interface)?.addresses.map(({ address }) => address) ?? [];
  if (addresses.some((address) => address === host.privateAddress)) return undefined;
  return addresses.find((address) => isIPv4(address) && !address.startsWith('169.254.')) ?? addresses.find(isIPv4);
}

/** Where packets with addresses of pods come and go; empty: on the nodes' own network too, where nobody can tell them from others. */
function podLinks(cluster: Cluster): string[] {
  const link = flannelLinks[cluster.network.flannel.backend];
  // Without masquerading, pods call nodes by their own addresses.
  return link === undefined || !masquerades(cluster) ? [] : [BRIDGE, link];
}

/**
 * The networks that may connect to a port. What pods reach is open to all nodes, whose addresses they have on the way. What only a few hosts need is open to
 * these alone: whoever adds or removes one of them tells the others, as with the lists of API servers.
 */
export function admitted(cluster: Cluster, { from, pods }: Pick<PortSpec, 'from'> & { pods?: boolean | undefined }): string[] {
  const { nodeCidrs, podCidr } = cluster.network;
  if (from === 'local') return pods ? [podCidr] : [];
  if (pods) return [...nodeCidrs, podCidr];
  if (from === 'nodes' || from === 'anyone') return [...nodeCidrs];
  return servers(cluster)
    .map((host) => `${nodeAddress(host)}/32`)
    .sort();
}

/** Whether a host has a firewall that drops what comes in, and that we can tell to let the cluster in. */
export function hasFirewall({ firewall: { firewalld, ufw, dropChains = [] } }: Facts): boolean {
  return firewalld || ufw || dropChains.some(({ hook }) => hook === 'input');
}

/** Whether an installed host has yet to be told to let this address in: to that port, or to any. */
export function keepsOut({ firewall }: Facts, address: string, port?: number): boolean {
  return firewall.admitted?.some((one) => (port ?? one.port) === one.port && contains(one.cidr, address)) === false;
}

interface Opening extends Pick<PortSpec, 'protocol' | 'port'> {
  cidr: string;
}

/** @see https://firewalld.org/documentation/concepts.html (policies exist since 0.9) */
function firewalldFiles({ podCidr, open, node }: { podCidr: string; open: readonly Opening[]; node: boolean }): FileSpec[] {
  const forward = (name: 'from-pods' | 'to-pods', data: { short: string; ingress: string; egress: string }): FileSpec => ({
    path: firewalldPolicy(name),
    from: { template: 'forwarding/firewalld-forward.xml.hbs', data },
    mode: '0644',
  });
  return [
    {
      path: firewalldPolicy('nodes'),
      from: { template: 'forwarding/firewalld-nodes.xml.hbs', data: { rules: open } },
      mode: '0644',
      reloaded: true,
    },
    {
      path: `${firewalldDropIns}/slipway.conf`,
      from: { template: 'forwarding/firewalld-drop-in.conf.hbs', data: { apply: LET_IN } },
      mode: '0644',
    },
    ...(node
      ? [
          {
            path: firewalldZone,
            from: { template: 'forwarding/firewalld-zone.xml.hbs', data: { podCidr } },
            mode: '0644',
          },
          forward('from-pods', { short: 'Slipway from pods', ingress: 'slipway-pods', egress: 'ANY' }),
          forward('to-pods', { short: 'Slipway to pods', ingress: 'ANY', egress: 'slipway-pods' }),
        ]
      : []),
  ];
}
