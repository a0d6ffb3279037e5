import { loadHint, unmetNeeds, type KernelNeed } from '../../../checks/preflight/kernel.ts';
import { isUnexplained } from '../../../checks/preflight/leftovers.ts';
import { portTaken } from '../../../checks/preflight/ports.ts';
import {
  finding,
  list,
  perHost,
  perNode,
  type PreflightContext,
  type PreflightExtension,
  type PreflightFinding,
} from '../../../checks/preflight/preflight.ts';
import { isNode } from '../../../components/topology.ts';
import { contains, isIPv4, networkOf } from '../../../config/addresses.ts';
import { overridingCni } from './cni-config.ts';
import { backendPorts, flanneld, flannelLinks } from './flanneld.ts';

const kernelNeeds: readonly KernelNeed[] = [
  {
    when: ({ network }) => network.flannel.backend === 'vxlan',
    missing: ({ kernelFeatures }) => !kernelFeatures.vxlan,
    module: 'vxlan',
    what: 'the kernel cannot make VXLAN interfaces (network.flannel.backend: vxlan)',
    hint: `${loadHint('vxlan')} Or choose backend: host-gw when all hosts are in one network.`,
  },
  {
    when: ({ network }) => network.flannel.backend === 'wireguard',
    missing: ({ kernelFeatures }) => !kernelFeatures.wireguard,
    module: 'wireguard',
    what: 'the kernel cannot make WireGuard interfaces (network.flannel.backend: wireguard)',
    hint: `${loadHint('wireguard')} Or choose backend: vxlan.`,
  },
  {
    when: ({ network }) => network.flannel.backend === 'udp',
    missing: ({ kernelFeatures }) => kernelFeatures.tun === false,
    what: '/dev/net/tun is missing (network.flannel.backend: udp)',
    hint: `${loadHint('tun')} Or choose backend: vxlan.`,
  },
  {
    when: ({ network }) => network.flannel.backend === 'udp',
    // flannel, pkg/backend/udp/udp.go
    missing: ({ arch }) => arch !== 'amd64',
    what: 'flanneld has no network.flannel.backend: udp for this architecture, only for amd64',
    hint: 'Choose backend: vxlan.',
  },
];

const otherCni = (context: PreflightContext): PreflightFinding[] =>
  perHost(context, ({ name }, facts) => [
    isUnexplained(facts) && overridingCni(facts).length > 0
      ? finding('error', name, {
          what: `another CNI configuration exists: ${list(overridingCni(facts))}`,
          hint: 'Remove the file if nothing uses it: the container runtime takes the first configuration it finds.',
        })
      : undefined,
  ]);

/** VXLAN interfaces share a socket, but a WireGuard interface needs its own, and most use the same default port. */
function wireguardPort(context: PreflightContext): PreflightFinding[] {
  if (context.cluster.network.flannel.backend !== 'wireguard') return [];
  const wanted = backendPorts('wireguard')[0]!.port;
  return perNode(context, ({ name }, { interfaces, listening }) => {
    if (interfaces.some((link) => link.name === flannelLinks.wireguard)) return [];
    const holder = listening.find(({ port, protocol, process }) => port === wanted && protocol === 'udp' && process === '');
    return [holder && portTaken(name, holder, flanneld.name)];
  });
}

function sameLayer2(context: PreflightContext): PreflightFinding[] {
  const { hosts, network } = context.cluster;
  if (network.flannel.backend !== 'host-gw') return [];
  return perNode(context, (host, { interfaces }) => {
    const addresses = interfaces.flatMap((link) => link.addresses).filter(({ address }) => isIPv4(address));
    // A wrong private address is a finding of its own.
    if (!addresses.some(({ address }) => address === host.privateAddress)) return [];
    const networks = addresses.map(({ address, prefix }) => networkOf(`${address}/${prefix}`));
    const isFar = (address = ''): boolean => isIPv4(address) && !networks.some((cidr) => contains(cidr, address));
    const far = hosts.filter((other) => isNode(other) && isFar(other.privateAddress)).map(({ name }) => name);
    if (far.length === 0) return [];
    return [
      finding('error', host.name, {
        what: `${list(far)} ${far.length === 1 ? 'is' : 'are'} not in one network with it (network.flannel.backend: host-gw)`,
        hint: 'host-gw needs all nodes in one layer 2 network: choose backend: vxlan.',
      }),
    ];
  });
}

export const preflight: PreflightExtension['preflight'] = {
  kernel: (context) => perNode(context, ({ name }, facts) => unmetNeeds(kernelNeeds, { cluster: context.cluster, host: name, facts })),
  leftovers: otherCni,
  ports: wireguardPort,
  'node-network': sameLayer2,
};
