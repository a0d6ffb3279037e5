import { andMore } from '../../base/words.ts';
import { contains, isIPv4, networkOf, nthAddress, overlaps, parseNetwork } from '../addresses.ts';
import type { Cluster } from '../cluster.ts';
import type { Problem } from '../problem.ts';
import { clusterAddress } from './hosts.ts';
import type { Rule } from './rule.ts';

const at = (...path: (string | number)[]) => ['spec', 'network', ...path];

const podsAndServices: Rule = {
  needs: ['network.podCidr', 'network.serviceCidr'],
  check: ({ network }) =>
    overlaps(network.podCidr, network.serviceCidr)
      ? [
          {
            path: at('serviceCidr'),
            message: `${network.serviceCidr} overlaps podCidr, ${network.podCidr}`,
            hint: 'Choose two networks that share no address.',
          },
        ]
      : [],
};

const serviceSize: Rule = {
  needs: ['network.serviceCidr'],
  check: ({ network }) => {
    const { prefix } = parseNetwork(network.serviceCidr)!;
    if (prefix >= 12 && prefix <= 24) return [];
    const why =
      prefix < 12
        ? 'the API server accepts no service network larger than /12'
        : 'a service network smaller than /24 soon runs out of addresses';
    return [
      {
        path: at('serviceCidr'),
        message: `${network.serviceCidr} has a size that does not work: ${why}`,
        hint: 'Use a size from /12 to /24, such as 10.96.0.0/16.',
      },
    ];
  },
};

/** nodeCidrs must not overlap the pod or Service network. */
const nodeCidrsDisjoint: Rule = {
  needs: ['network.podCidr', 'network.serviceCidr'],
  check: ({ network }) =>
    network.nodeCidrs.flatMap((cidr, i) =>
      clusterNetworks(network)
        .filter((other) => overlaps(cidr, other.cidr))
        .map((other) => ({
          path: at('nodeCidrs', i),
          message: `${cidr} overlaps ${other.field}, ${other.cidr}`,
          hint: `Choose another ${other.field}; packets to these nodes would be misrouted.`,
        })),
    ),
};

const hostsOutsideClusterCidrs: Rule = {
  needs: ['network.podCidr', 'network.serviceCidr'],
  check: (cluster) =>
    cluster.hosts.flatMap((host, i) =>
      (['address', 'privateAddress'] as const).flatMap((field) => {
        const address = host[field];
        if (address === undefined || !isIPv4(address)) return [];
        return clusterNetworks(cluster.network)
          .filter((other) => contains(other.cidr, address))
          .map((other) => ({
            path: ['spec', 'hosts', i, field],
            message: `${address} is inside ${other.field}, ${other.cidr}`,
            hint: `Choose another ${other.field}; packets to this host would be misrouted.`,
          }));
      }),
    ),
};

const hostsInNodeCidrs: Rule = {
  needs: ['network.nodeCidrs', 'hosts.privateAddress'],
  check: (cluster) => {
    const { nodeCidrs } = cluster.network;
    if (nodeCidrs.length === 0) return [];
    const networks = new Set(nodeCidrs);
    const prefixes = [...new Set(nodeCidrs.map((cidr) => parseNetwork(cidr)!.prefix))];
    return cluster.hosts.flatMap((host, i) => {
      const address = clusterAddress(host);
      if (address === undefined || prefixes.some((prefix) => networks.has(networkOf(`${address}/${prefix}`)))) return [];
      return [
        {
          path: ['spec', 'hosts', i, host.privateAddress === undefined ? 'address' : 'privateAddress'],
          message: `${address} is in none of nodeCidrs (${andMore(nodeCidrs, 10)}), so firewalls would block it`,
          hint:
            host.privateAddress === undefined
              ? 'Add its network to nodeCidrs, or a privateAddress inside one of them.'
              : 'Add its network to nodeCidrs.',
        },
      ];
    });
  },
};

/**
 * How many nodes fit in podCidr. With leases in etcd, flannel needs at least four subnets and never assigns the first (flannel,
 * CheckNetworkConfig).
 */
export function nodeCapacity(network: Cluster['network']): number {
  const { prefix } = parseNetwork(network.podCidr)!;
  if (network.nodeCidrMaskSize < prefix) return 0;
  const parts = 2 ** (network.nodeCidrMaskSize - prefix);
  if (network.flannel.store !== 'etcd') return parts;
  return parts < 4 ? 0 : parts - 1;
}

/** The number of pod addresses per node, excluding the network, bridge and broadcast addresses. */
export const podAddresses = ({ nodeCidrMaskSize }: Pick<Cluster['network'], 'nodeCidrMaskSize'>): number =>
  2 ** (32 - nodeCidrMaskSize) - 3;

const podsHaveAddresses: Rule = {
  needs: ['network.nodeCidrMaskSize', 'components'],
  check: ({ network, components }) => {
    const most = components['kubelet']?.args['max-pods'];
    const room = podAddresses(network);
    if (most === undefined || !(Number(most) > room)) return [];
    const fits = 32 - Math.ceil(Math.log2(Number(most) + 3));
    return [
      {
        path: ['spec', 'components', 'kubelet', 'args', 'max-pods'],
        message: `${most} pods may run on a node, whose network of /${network.nodeCidrMaskSize} has ${room} addresses for them`,
        hint: `Use ${room} or less, or in a new cluster nodeCidrMaskSize: ${fits}.`,
        warning: 'POD_ADDRESSES_FEW',
      },
    ];
  },
};

const capacity: Rule = {
  needs: ['network.podCidr', 'network.nodeCidrMaskSize', 'network.flannel'],
  check: (cluster) => {
    const { network } = cluster;
    const { prefix } = parseNetwork(network.podCidr)!;
    const size = network.nodeCidrMaskSize;
    const path = at('nodeCidrMaskSize');
    if (size < prefix)
      return [
        {
          path,
          message: `/${size} is larger than podCidr itself, ${network.podCidr}`,
          hint: `Use a number from ${prefix} to 28, or a larger podCidr.`,
        },
      ];
    // kube-controller-manager, range allocator: at most 16 bits between the two.
    if (size - prefix > 16) {
      return [
        {
          path,
          message: `/${size} is too small a part of ${network.podCidr}: the prefix lengths may differ by at most 16`,
          hint: `Use ${prefix + 16} or less.`,
        },
      ];
    }
    const nodes = cluster.hosts.filter((host) => host.roles.includes('control-plane') || host.roles.includes('worker')).length;
    const room = nodeCapacity(network);
    const wider = Math.max(8, prefix - Math.ceil(Math.log2((nodes + 1) / 2 ** (size - prefix))) - 1);
    const hint = `podCidr cannot be changed later: use a larger one, such as ${nthAddress(`${network.podCidr.split('/')[0]!}/${wider}`, 0)}/${wider}.`;
    const where = network.flannel.store === 'etcd' ? ' when flannel keeps its leases in etcd' : '';
    const counted = `${network.podCidr} split into subnets of /${size} has room for ${room} nodes${where}, and there are ${nodes}`;
    if (nodes > room) return [{ path: at('podCidr'), message: counted, hint }];
    const problems: Problem[] = [];
    if (nodes === room) {
      problems.push({
        path: at('podCidr'),
        message: `${counted}: none can join`,
        hint,
        warning: 'POD_CIDR_FULL',
      });
    }
    if (size > 25) {
      const message = `/${size} has ${podAddresses(network)} addresses for the pods of a node, which could run 110`;
      problems.push({ path, message, hint: 'Use 25 or less.', warning: 'POD_ADDRESSES_FEW' });
    }
    return problems;
  },
};

/** Whether `network.flannel.mtu` can be set with this backend. */
export const takesMtu = ({ backend }: Cluster['network']['flannel']): boolean => backend !== 'host-gw' && backend !== 'udp';

const mtuFitsBackend: Rule = {
  needs: ['network.flannel.backend'],
  check: ({ network: { flannel } }) =>
    flannel.mtu !== undefined && !takesMtu(flannel)
      ? [
          {
            path: at('flannel', 'mtu'),
            message: `flannel's backend ${flannel.backend} has no such setting`,
            hint: 'Remove mtu, or use vxlan or wireguard.',
          },
        ]
      : [],
};

const clusterDomainConflicts: Rule = {
  needs: ['network.clusterDomain'],
  check: (cluster) => {
    const { clusterDomain } = cluster.network;
    if (/(^|\.)\d+$/.test(clusterDomain))
      return [{ path: at('clusterDomain'), message: `"${clusterDomain}" ends in a number, so resolvers would take it for an address` }];
    return cluster.hosts.flatMap((host, i) =>
      host.address.toLowerCase().endsWith(`.${clusterDomain}`)
        ? [
            {
              path: ['spec', 'hosts', i, 'address'],
              message: `${host.address} is inside clusterDomain, ${clusterDomain}, where pods find only services`,
              hint: 'Use another clusterDomain, or the IP address of the host.',
              warning: 'CLUSTER_DOMAIN_SHADOWS',
            },
          ]
        : [],
    );
  },
};

function clusterNetworks(network: Cluster['network']): { field: string; cidr: string }[] {
  return [
    { field: 'podCidr', cidr: network.podCidr },
    { field: 'serviceCidr', cidr: network.serviceCidr },
  ];
}

export const networkRules: readonly Rule[] = [
  podsAndServices,
  serviceSize,
  nodeCidrsDisjoint,
  hostsOutsideClusterCidrs,
  hostsInNodeCidrs,
  capacity,
  podsHaveAddresses,
  mtuFitsBackend,
  clusterDomainConflicts,
];
