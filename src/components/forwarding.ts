import { contains } from '../config/addresses.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import { CNI_PLUGINS } from './cni.ts';
import type { Component, FileSpec, PackageUse, PortSpec } from './component.ts';
import { nodePortRules } from './node-ports.ts';
import { isNode, nodeAddress, servers, UNITS } from './topology.ts';

const CONFIG = '/etc/slipway/forwarding';
export const FORWARDING_UNIT = 'slipway-forwarding.service';
/** The script that adds missing rules to the host firewall. */
export const APPLY_FIREWALL_RULES = `${CONFIG}/apply`;
/** One `NETWORK PROTOCOL PORT` per line. */
export const OPENED_PORTS = `${CONFIG}/ports`;
/** One network per line: the sources that may reach the overlay port and NodePorts. */
export const NODE_NETWORKS = `${CONFIG}/node-networks`;
const RELOAD_FIREWALLD = `${CONFIG}/reload-firewalld.py`;

const BOOT_UNIT = 'slipway-forwarding-boot.service';
export const BOOT_UNIT_FILE = `${UNITS}/${BOOT_UNIT}`;

/** Units that install their own firewall rules, and remove or override Slipway's when they do. */
const dropIns = ['docker.service', 'nftables.service'];
const dropInDirectory = (unit: string): string => `${UNITS}/${unit}.d`;

const firewalldDropIns = dropInDirectory('firewalld.service');
const firewalldZone = '/etc/firewalld/zones/slipway-pods.xml';
const firewalldPolicy = (name: 'nodes' | 'from-pods' | 'to-pods'): string => `/etc/firewalld/policies/slipway-${name}.xml`;

/** The firewall allow-list: the files that name other hosts. */
export const ADMITTED: readonly string[] = [OPENED_PORTS, NODE_NETWORKS, firewalldPolicy('nodes')];

/** The shell command that decides whether NodePorts are restricted. */
const RESTRICTS = { always: 'true', never: 'false', 'behind-firewall': 'has_firewall' } as const;

/** The distribution packages that the forwarding component needs. */
export const forwardingPackages: readonly PackageUse[] = [{ name: 'iptables', provides: ['iptables'] }];

/**
 * Supports hosts with a default drop policy (Docker, firewalls) by allowing only the cluster's own traffic. It never stops a firewall or
 * flushes rules.
 */
export const forwarding: Component = {
  name: 'forwarding',
  summary: 'Allows pod traffic and cluster ports through the host firewall, and restores the rules after a flush.',
  runsOn: () => true,
  rollout: 'batches',
  packages: () => forwardingPackages,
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
  declare({ cluster, host, facts, ports, network, runtime }) {
    const node = isNode(host);
    const { podCidr, serviceCidr, nodeCidrs, proxy } = cluster.network;
    const traffic = network.traffic(cluster);
    const peerPorts = node ? (traffic.peerPorts ?? []).map((port) => ({ ...port, from: 'nodes' as const })) : [];
    const open = [...ports, ...peerPorts].flatMap((port) =>
      admitted(cluster, port).map((cidr) => ({ cidr, protocol: port.protocol, port: port.port })),
    );
    const hostPorts = traffic.hostPorts &&
      runtime.bundleDirectory && { ...traffic.hostPorts, plugins: CNI_PLUGINS, tasks: runtime.bundleDirectory };
    const nodePorts = nodePortRules(cluster);
    const guard = { nodeNetworks: NODE_NETWORKS, overlayPort: traffic.overlayPort, nodePorts, ipvs: proxy.mode === 'ipvs' };
    const dropInDirectories = [...dropIns.map(dropInDirectory), ...(facts.firewall.firewalld ? [firewalldDropIns] : [])];
    return {
      packages: node ? forwardingPackages : [],
      directories: [{ path: CONFIG, mode: '0700' }, ...dropInDirectories.map((path) => ({ path, mode: '0755' }))],
      files: [
        {
          path: APPLY_FIREWALL_RULES,
          from: {
            template: 'forwarding/apply.sh.hbs',
            data: {
              podCidr,
              serviceCidr,
              ports: OPENED_PORTS,
              address: node && traffic.boundToInterface ? nodeAddress(host) : undefined,
              bridge: traffic.bridge,
              tunnel: traffic.tunnel,
              acceptsLast: traffic.filtersForwarding,
              forwards: node ? 'yes' : '',
              hostPorts: node ? hostPorts : undefined,
              links: traffic.interfaces.join(' '),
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
          from: { template: 'forwarding/slipway-forwarding-boot.service.hbs', data: { apply: APPLY_FIREWALL_RULES } },
          mode: '0644',
        },
        ...dropIns.map((unit) => ({
          path: `${dropInDirectory(unit)}/slipway.conf`,
          from: { template: 'forwarding/drop-in.conf.hbs', data: { apply: APPLY_FIREWALL_RULES, flushes: unit === 'nftables.service' } },
          mode: '0644',
        })),
        ...(facts.firewall.firewalld ? firewalldFiles({ podCidr, open, node }) : []),
      ],
      unit: {
        name: FORWARDING_UNIT,
        path: `${UNITS}/${FORWARDING_UNIT}`,
        template: 'forwarding/slipway-forwarding.service.hbs',
        data: { apply: APPLY_FIREWALL_RULES, bootUnit: BOOT_UNIT },
      },
    };
  },
};

/**
 * The networks that may connect to a port. A port that pods use is open to all nodes, because pod traffic is masqueraded with node
 * addresses. A port that only control planes or etcd members need is open to those alone, so adding or removing one updates the other
 * hosts, as it does for the API server lists.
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

/** Whether a host has a firewall that drops inbound traffic and to which Slipway can add rules for the cluster. */
export function hasFirewall({ firewall: { firewalld, ufw, dropChains = [] } }: Facts): boolean {
  return firewalld || ufw || dropChains.some(({ hook }) => hook === 'input');
}

/** Whether the firewall allow-list of an installed host lacks this address: for `port`, or for all ports if none is given. */
export function firewallBlocks({ firewall }: Facts, address: string, port?: number): boolean {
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
      from: { template: 'forwarding/firewalld-drop-in.conf.hbs', data: { apply: APPLY_FIREWALL_RULES } },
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
