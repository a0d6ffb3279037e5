import { podNetworkOf } from '../../components/provider.ts';
import { isEtcdMember, isNode } from '../../components/topology.ts';
import { isIPv4 } from '../../config/addresses.ts';
import type { Host } from '../../config/cluster.ts';
import { interfaceWith, type Facts } from '../../facts/facts.ts';
import { finding, isOurs, list, perHost, type PreflightCheck, type PreflightContext, type PreflightFinding } from './preflight.ts';

/**
 * The private address is used for the node address, the etcd and API URLs, and the pod network. It must be assigned to the host, with
 * routes to the other hosts.
 */
export const nodeNetwork: PreflightCheck = {
  id: 'node-network',
  title: 'Private addresses exist and have routes to each other',
  run: (context) =>
    perHost(context, (host, facts) => {
      const wrong = own(context, host, facts);
      return wrong === undefined ? [device(context, host, facts), ...ways(context, host, facts)] : [wrong];
    }),
};

function own(context: PreflightContext, { name, privateAddress }: Host, facts: Facts): PreflightFinding | undefined {
  const present = facts.interfaces
    .filter(({ name: device }) => device !== 'lo')
    .flatMap(({ addresses }) => addresses.map(({ address }) => address));
  const usable = present.filter((address) => isIPv4(address) && !address.startsWith('169.254.'));
  const hint =
    usable.length === 0 ? 'Give the host an IPv4 address.' : `Set privateAddress in the cluster file to one of its own: ${list(usable)}.`;
  if (privateAddress === undefined) return finding('error', name, { what: 'it has no IPv4 address that the other nodes could use', hint });
  if (!podNetworkOf(context).addressFamilies.includes(isIPv4(privateAddress) ? 'IPv4' : 'IPv6'))
    return finding('error', name, {
      what: `its private address ${privateAddress} is not an IPv4 address; IPv6 clusters are not supported yet`,
      hint,
    });
  if (present.includes(privateAddress)) return undefined;
  if (interfaceWith(facts, privateAddress) !== undefined)
    return finding('error', name, {
      what: `its private address ${privateAddress} is only on lo, which cannot carry the pod network`,
      hint: 'Assign it to the interface that reaches the other hosts, or set privateAddress in the cluster file to an address of that interface.',
    });
  return finding('error', name, {
    what: `its private address ${privateAddress} is on none of its interfaces (it may be behind NAT)`,
    hint,
  });
}

function device(context: PreflightContext, host: Host, facts: Facts): PreflightFinding | undefined {
  const { cluster } = context;
  const { daemon } = podNetworkOf(context);
  if (host.interface === undefined) return undefined;
  const device = facts.interfaces.find(({ name }) => name === host.interface);
  const others = list(facts.interfaces.filter(({ name, up }) => name !== 'lo' && up).map(({ name }) => name));
  if (device === undefined)
    return finding('error', host.name, {
      what: `it has no interface ${host.interface}`,
      hint: `Set interface in the cluster file to one of: ${others}; or leave it out.`,
    });
  if (!device.up)
    return finding('error', host.name, {
      what: `its interface ${host.interface} is down`,
      hint: `Run ip link set ${host.interface} up, or set interface in the cluster file to one of: ${others}.`,
    });
  if (daemon !== undefined && isNode(host) && !device.addresses.some(({ address }) => isIPv4(address)))
    return finding('error', host.name, {
      what: `its interface ${host.interface} has no IPv4 address, without which ${daemon} does not start`,
      hint: `Give it one, the private one for instance: ip address add ${host.privateAddress!}/32 dev ${host.interface}, and the same in its network configuration.`,
    });
  const nodes = new Set(cluster.hosts.flatMap((other) => (other !== host && isNode(other) ? [other.privateAddress] : [])));
  const taken = Object.entries(facts.routesTo).flatMap(([address, way]) => (nodes.has(address) ? [way?.device] : []));
  const holder = interfaceWith(facts, host.privateAddress)?.name;
  if (holder !== device.name && taken.includes(holder) && !taken.includes(device.name))
    return finding('warning', host.name, {
      what: `pod traffic to other nodes would use ${device.name}, but the host reaches them through ${holder!}`,
      hint: `Set interface in the cluster file to ${holder!}, or leave it out.`,
    });
  return undefined;
}

function ways({ cluster }: PreflightContext, host: Host, facts: Facts): PreflightFinding[] {
  const peers = cluster.hosts.filter(({ name, privateAddress }) => name !== host.name && privateAddress !== undefined);
  const asked = peers.filter(({ privateAddress }) => privateAddress! in facts.routesTo);
  const lost = asked.filter(({ privateAddress }) => facts.routesTo[privateAddress!] === undefined);
  const other = asked.filter(({ privateAddress }) => {
    const way = facts.routesTo[privateAddress!];
    return way !== undefined && way.device !== 'lo' && way.source !== host.privateAddress;
  });
  const answers: PreflightFinding[] = [];
  if (lost.length > 0)
    answers.push(
      finding('error', host.name, {
        what: `it has no route to ${list(lost.map(({ name, privateAddress }) => `${name} (${privateAddress!})`))}`,
        hint: 'Add a route, or set privateAddress in the cluster file to addresses in a network that the hosts share.',
      }),
    );
  if (other.length > 0) {
    const { source, device } = facts.routesTo[other[0]!.privateAddress!]!;
    // etcd checks a peer's source address against its certificate (checkCertSAN in client/pkg/transport). A member that is already running
    // has passed that check through DNS.
    const isRefused = !isOurs(facts) && isEtcdMember(host) && other.some(isEtcdMember);
    answers.push(
      finding(isRefused ? 'error' : 'warning', host.name, {
        what: `packets to ${list(other.map(({ name }) => name))} leave from ${source} (${device}), not from its private address ${host.privateAddress!}${isRefused ? ': etcd would refuse this member' : ''}`,
        hint: `Set privateAddress to ${source} in the cluster file, or the other hosts' private addresses to the network of ${host.privateAddress!}.`,
      }),
    );
  }
  return answers;
}
