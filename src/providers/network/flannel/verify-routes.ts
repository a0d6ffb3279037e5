import { count } from '../../../base/words.ts';
import { CNI_CONFIG, overridingCni } from './cni-config.ts';
import { flannelLinks, leasesInEtcd, SUBNET_FILE } from './flanneld.ts';
import { sha256Of } from '../../../base/digest.ts';
import { groupBy } from '../../../base/group.ts';
import { once } from '../../../base/once.ts';
import { quote, sh, type Shell } from '../../../base/quote.ts';
import { scriptOf } from '../../../base/scripts.ts';
import { networkOf, parseNetwork } from '../../../config/addresses.ts';
import type { Host } from '../../../config/cluster.ts';
import { isNode, nodeAddress } from '../../../components/topology.ts';
import { asked } from '../../../checks/verify/health.ts';
import {
  failing,
  list,
  verdict,
  type CheckContext,
  type VerifyCheck,
  type VerifyContext,
  type VerifyFinding,
} from '../../../checks/verify/verify.ts';

/** Above this many nodes, each reports a digest of its routes, because the full lists grow quadratically with the number of nodes. */
const LISTED = 50;

/** These backends have one route for the whole pod network, and select the node internally. */
const hasOneRoute = ({ network }: CheckContext['cluster']): boolean => ['udp', 'wireguard'].includes(network.flannel.backend);

export const flannel: VerifyCheck = {
  id: 'flannel',
  title: 'Every node has a pod subnet and routes to the others',
  covers: isNode,
  glanced: true,
  probe(host, context) {
    if (!isNode(host)) return undefined;
    const { cluster, patience } = context;
    const { backend } = cluster.network.flannel;
    if (backend === 'vxlan' && context.leftOut.length + context.unread.length === 0 && cluster.hosts.filter(isNode).length > LISTED)
      return digestProbe(host, context);
    const routes = `ip -4 route show root ${quote(cluster.network.podCidr)} type unicast`;
    const peers = cluster.hosts.filter((other) => isNode(other) && other.name !== host.name).map(nodeAddress);
    // The route count includes nodes that are not being checked, so peers are identified by gateway or by the tunnel's forwarding table.
    const ways: Shell = backend === 'vxlan' ? `bridge fdb show dev ${flannelLinks.vxlan}` : routes;
    const known =
      !hasOneRoute(cluster) && peers.length > 0
        ? `[ "$(${ways} 2>/dev/null | sed -nE 's/.* (dst|via) ([0-9.]*).*/\\2/p' | sort -u | grep -cxF ${sh`${peers.flatMap((peer) => ['-e', peer])}`})" -ge ${peers.length} ] && `
        : '';
    const others = hasOneRoute(cluster) ? Math.min(1, peers.length) : peers.length;
    return `s_end=$(($(date +%s) + ${patience}))
until [ -s ${SUBNET_FILE} ] && ${known}[ "$(${routes} | grep -vc 'dev cni0')" -ge ${others} ] || [ "$(date +%s)" -ge "$s_end" ]; do sleep 0.3; done
cat ${SUBNET_FILE}
echo '@routes'; ${routes}
echo '@device'; ${flannelLinks[backend] ? `ip -d -o link show dev ${flannelLinks[backend]}` : ':'}
echo '@fdb'; ${backend === 'vxlan' ? `bridge fdb show dev ${flannelLinks.vxlan}` : ':'}`;
  },
  run(context) {
    const nodes = asked(context).map((host) => ({ host, ...parseFlannel(context.seen(host)!) }));
    const all = together(nodes, context);
    const findings = nodes.flatMap((node) => [...overridden(node.host, context), ...judge(node, all, context)]);
    return verdict(findings, {
      message: `${context.cluster.network.flannel.backend}, ${count(nodes.length, 'subnet')} of ${context.cluster.network.podCidr}`,
      data: { subnets: Object.fromEntries(nodes.map(({ host, subnet }) => [host.name, subnet])) },
    });
  },
};

function overridden({ name }: Host, { facts }: CheckContext): VerifyFinding[] {
  const paths = facts[name] ? overridingCni(facts[name]) : [];
  if (paths.length === 0) return [];
  const hint = `move the file out of /etc/cni/net.d, then delete the pods that have an address outside the pod network`;
  return [failing(name, `new pods get their network from ${list(paths)}, which takes precedence over ${CNI_CONFIG}`, { hint })];
}

const digestOf = (lines: readonly string[]): string =>
  sha256Of(
    lines
      .toSorted()
      .map((line) => `${line}\n`)
      .join(''),
  );

/** Cached, because the list of node addresses is the same for every node. */
const addressesOf = once(({ hosts }: CheckContext['cluster']) => {
  const nodes = hosts.filter(isNode);
  return { count: nodes.length, digest: digestOf(nodes.map(nodeAddress)) };
});

/**
 * Prints a digest of the routed subnets, including the node's own, if there is one per node and the vxlan peers are exactly the cluster's
 * nodes. Otherwise prints the full lists.
 */
function digestProbe(host: Host, { cluster, patience }: VerifyContext): string {
  const { count: nodes, digest } = addressesOf(cluster);
  return scriptOf('checks/flannel-digest', {
    ...{ POD_CIDR: cluster.network.podCidr, NODES: nodes, DIGEST: digest, ADDRESS: nodeAddress(host) },
    ...{ DEVICE: flannelLinks.vxlan, PATIENCE: patience },
  });
}

export interface FlannelView {
  /** `10.244.1.0/24`; undefined: flanneld has none. */
  subnet: string | undefined;
  /** The digest of all subnets that the node has routes to, including its own. Replaces `routes` and `peers`. */
  ways: string | undefined;
  routes: readonly { to: string; via: string | undefined; device: string }[];
  device: string;
  /** Addresses of hosts that the vxlan device sends to. */
  peers: readonly string[];
}

function parseFlannel(output: string): FlannelView {
  const [env = '', routes = '', device = '', fdb = ''] = output.split(/^@(?:routes|device|fdb)$/m);
  const gateway = /^FLANNEL_SUBNET=(\S+)$/m.exec(env)?.[1] ?? '';
  return {
    subnet: parseNetwork(gateway) === undefined ? undefined : networkOf(gateway),
    ways: /^all ([0-9a-f]{64})$/m.exec(routes)?.[1],
    routes: routes
      .trim()
      .split('\n')
      .flatMap((line) => {
        const [, to, via, dev] = /^(\S+)(?: via (\S+))? dev (\S+)/.exec(line) ?? [];
        return to === undefined ? [] : [{ to, via, device: dev! }];
      }),
    device: device.trim(),
    peers: [...fdb.matchAll(/ dst ([\d.]+)/g)].map(([, address]) => address!),
  };
}

type View = FlannelView & { host: { name: string } };

/** The reports of all nodes, combined once. */
interface Together {
  views: readonly View[];
  address: ReadonlyMap<string, string>;
  /** The route digest that every node should have. Undefined if no node reported one. */
  ways: string | undefined;
}

function together(views: readonly View[], { cluster }: CheckContext): Together {
  const address = new Map(cluster.hosts.map((host) => [host.name, nodeAddress(host)]));
  const told = views.flatMap(({ ways }) => ways ?? []);
  const subnets = views.flatMap(({ subnet }) => subnet ?? []);
  // If a node has not reported its subnet, the digests can only be compared with each other.
  const isComplete = subnets.length === cluster.hosts.filter(isNode).length;
  return { views, address, ways: told.length === 0 ? undefined : isComplete ? digestOf(subnets) : mostCommon(told) };
}

const mostCommon = (words: readonly string[]): string | undefined =>
  [...groupBy(words, (word) => word).values()].toSorted((a, b) => b.length - a.length)[0]?.[0];

function judge(view: View, all: Together, context: CheckContext): VerifyFinding[] {
  const { name } = view.host;
  const { backend } = context.cluster.network.flannel;
  const device = flannelLinks[backend];
  if (view.subnet === undefined)
    return [
      failing(name, `flanneld has no pod subnet (${SUBNET_FILE})`, {
        hint: `flanneld gets it from ${leasesInEtcd(context.cluster) ? 'etcd' : 'the controller manager, as the node’s pod CIDR'}: journalctl -u flanneld; if the file was deleted, slipway repair`,
      }),
    ];
  const hint = 'flanneld restores it on restart: systemctl restart flanneld';
  if (device !== undefined && !/[<,]UP[,>]/.test(view.device))
    return [
      failing(
        name,
        view.device.startsWith('Device') || view.device === '' ? `the device ${device} is missing` : `the device ${device} is down`,
        { hint },
      ),
    ];
  if (view.ways !== undefined)
    return view.ways === all.ways ? [] : [failing(name, 'its routes do not lead to the pod subnets that the other nodes have', { hint })];
  const others = all.views.filter((other) => other !== view && other.subnet !== undefined);
  const address = (other: View): string => all.address.get(other.host.name)!;
  const routes = groupBy(view.routes, ({ to }) => to);
  const toAll = hasOneRoute(context.cluster) ? routes.get(context.cluster.network.podCidr) : undefined;
  // Longest prefix first, as in the kernel.
  const routesTo = (other: View): FlannelView['routes'] => routes.get(other.subnet!) ?? toAll ?? [];
  const hasRoute = (other: View): boolean =>
    routesTo(other).some(({ via, device: dev }) => (device === undefined ? via === address(other) : dev === device));
  const withoutRoute = others.filter((other) => routesTo(other).length === 0);
  const astray = others.filter((other) => routesTo(other).length > 0 && !hasRoute(other));
  const peers = new Set(view.peers);
  const withoutPeer = backend !== 'vxlan' ? [] : others.filter((other) => hasRoute(other) && !peers.has(address(other)));
  const names = (views: readonly View[]): string => list(views.map(({ host, subnet }) => `${host.name} (${subnet})`));
  return [
    ...(withoutRoute.length > 0 ? [failing(name, `no route to the pods of ${names(withoutRoute)}`, { hint })] : []),
    ...(astray.length > 0 ? [failing(name, `the route to the pods of ${names(astray)} is not a ${backend} route`, { hint })] : []),
    ...(withoutPeer.length > 0
      ? [failing(name, `${device} does not know the address of ${list(withoutPeer.map(({ host }) => host.name))}`, { hint })]
      : []),
  ];
}
