import { CLUSTER_DNS, forwardsToNodes } from '../../addons/cluster-dns.ts';
import { isNode } from '../../components/topology.ts';
import { finding, list, perNode, type PreflightCheck, type PreflightContext } from './preflight.ts';

/** A pod gets only this many of its node's name servers (kubernetes, MaxDNSNameservers in pkg/apis/core/validation). */
const OF_PODS = 3;

export const resolver: PreflightCheck = {
  id: 'resolver',
  title: 'A name server is reachable from pods',
  run: (context) =>
    perNode(context, ({ name }, { resolvConf: { path, nameservers, missing } }) => {
      if (missing)
        return [
          finding('error', name, {
            what: `${path} is missing, or a broken symlink: no pod starts without it`,
            hint: 'Write one with a line such as nameserver 192.0.2.53, or start the resolver that it is linked to.',
          }),
        ];
      if (nameservers.length === 0)
        return [
          finding('warning', name, {
            what: othersHaveOne(context)
              ? `${path} lists no name server, though other nodes have one: slipway apply keeps ${CLUSTER_DNS} off this node`
              : `${path} lists no name server: pods will resolve only cluster names`,
            hint: 'Where there is one, add a line such as nameserver 192.0.2.53.',
          }),
        ];
      const reachable = nameservers.findIndex(isForPods);
      if (reachable !== -1 && reachable < OF_PODS) return [];
      const severity = forwardsToNodes(context.cluster) ? 'error' : 'warning';
      if (reachable !== -1)
        return [
          finding(severity, name, {
            what: `pods get the first ${OF_PODS} name servers of ${path}, and can reach none of ${list(nameservers.slice(0, OF_PODS))}`,
            hint: `Move ${nameservers[reachable]!} up.`,
          }),
        ];
      // The cluster's DNS server would forward to its own loopback address, detect the loop and exit.
      const isLocal = nameservers.every((server) => /^127\.|^::1$/.test(server));
      return [
        finding(severity, name, {
          what: `${path} names only ${list(nameservers)}, ${isLocal ? 'which inside a pod is the pod itself' : 'and pods reach nothing by IPv6'}`,
          hint: isLocal
            ? `Add a name server that can be reached from elsewhere to ${path}: the upstream server of the local resolver.`
            : `Add one with an IPv4 address to ${path}.`,
        }),
      ];
    }),
};

/** Pods have only IPv4 addresses, and their own loopback interface. */
const isForPods = (server: string): boolean => !server.startsWith('127.') && !server.includes(':');

const othersHaveOne = ({ cluster, hosts }: PreflightContext): boolean =>
  forwardsToNodes(cluster) && cluster.hosts.some((host) => isNode(host) && (hosts[host.name]?.resolvConf.nameservers.length ?? 0) > 0);
