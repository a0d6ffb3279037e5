import { groupBy } from '../../base/group.ts';
import { quote } from '../../base/quote.ts';
import { admitted, hasFirewall } from '../../components/forwarding.ts';
import { componentsOf } from '../../components/index.ts';
import { IPVS_LINK } from '../../components/kube-proxy.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import { contains } from '../../config/addresses.ts';
import type { Host } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, list, perHost, type PreflightCheck, type PreflightContext, type PreflightFinding } from './preflight.ts';

/** Warns of firewall settings that the plan will handle, and refuses those that it cannot. */
export const firewall: PreflightCheck = {
  id: 'firewall',
  title: 'Host firewalls are compatible',
  run: (context) =>
    perHost(context, (host, facts) => {
      const { firewall: found, iptables } = facts;
      const { name } = host;
      const network = context.unlistedNetworks.find(({ host }) => host === name)?.network;
      const active = [...(found.firewalld ? ['firewalld'] : []), ...(found.ufw ? ['ufw'] : [])];
      const { name: podNetwork, daemon } = podNetworkOf(context);
      const chains = componentsOf(context).find((component) => component.name === daemon)?.leaves?.chains ?? [];
      const accept = context.cluster.network.forwarding === 'accept';
      return [
        ...beyondUs(context, host, facts),
        guestsCutOff(context, host, facts),
        overlayBlocked(context, host, facts),
        active.length > 0
          ? finding('warning', name, {
              what: `${list(active)} ${active.length === 1 ? 'is' : 'are'} active`,
              hint: `It stays on: the plan adds native rules that allow ${opened(context, host)}, and reset removes them.`,
            })
          : undefined,
        iptables.forwardPolicy === 'DROP'
          ? finding('warning', name, {
              what: `the iptables policy of FORWARD is DROP${found.docker && !found.ufw ? ' (docker sets it)' : ''}, which would stop pod traffic`,
              hint: accept
                ? 'The plan sets it to ACCEPT and keeps it so, because network.forwarding is accept.'
                : 'It stays: the plan accepts traffic from and to the pods in a chain of its own (network.forwarding: scoped).',
            })
          : undefined,
        ...(active.length > 0 ? [] : otherDrops(facts)).map(({ family, table, chain, hook }) =>
          finding('warning', name, {
            what: `nftables drops ${hook === 'forward' ? 'forwarded' : 'incoming'} packets by default (chain ${family} ${table} ${chain})`,
            hint: `The chain stays: the plan adds rules marked "slipway" that allow ${opened(context, host)}, and reset removes them.`,
          }),
        ),
        keptIn(context, host, facts),
        found.nftablesService && active.length === 0
          ? finding('warning', name, {
              what: `nftables.service is enabled: every reload of it flushes all rules, those of kube-proxy and ${daemon ? podNetwork : 'the pod network'} too`,
              hint: 'The plan restores them after each start and reload of the service. Preferably, make /etc/nftables.conf flush only its own tables.',
            })
          : undefined,
        found.saved !== undefined
          ? finding('warning', name, {
              what: `${found.saved} contains cluster rules: if one fails to load at the next boot, the host’s own rules are not loaded either`,
              hint: `Remove them, now and whenever you save the rules: sed -i -E '/(${['KUBE', ...chains, 'CNI', 'SLIPWAY'].join('|')})-/d' ${found.saved}`,
            })
          : undefined,
        network !== undefined
          ? finding('warning', name, {
              what: `its network ${network} is not private, or wider than /16: firewalls allow only its address`,
              hint: 'If all of that network is yours, add it to network.nodeCidrs: all firewalls then allow hosts that join later.',
            })
          : undefined,
      ];
    }),
};

/** Chains that drop incoming or forwarded packets, except the iptables FORWARD chain, whose policy is a separate fact. */
const otherDrops = ({ firewall: { dropChains = [] } }: Facts): NonNullable<Facts['firewall']['dropChains']> =>
  dropChains.filter(({ family, table, hook }) => hook !== 'output' && !(family === 'ip' && table === 'filter' && hook === 'forward'));

/** Setups that Slipway cannot handle. If a host already runs like this, its administrator has found a workaround. */
function beyondUs({ cluster: { network } }: PreflightContext, host: Host, facts: Facts): PreflightFinding[] {
  const hasIpvs = facts.interfaces.some(({ name }) => name === IPVS_LINK);
  return [
    facts.firewall.legacyDrops && facts.iptables.mode === 'nft'
      ? finding(isOurs(facts) ? 'warning' : 'error', host.name, {
          what: 'iptables-legacy rules drop packets, and its iptables command writes to nftables, which cannot override them',
          hint: 'Use a single backend: update-alternatives --config iptables, and reboot. Or allow the cluster traffic yourself, and pass --skip-check firewall.',
        })
      : undefined,
    // kubernetes, issue 72236
    network.proxy.mode === 'ipvs' && isNode(host) && hasFirewall(facts) && !hasIpvs
      ? finding('error', host.name, {
          what: 'its firewall would block pods from all Services, whose addresses are local with network.proxy.mode: ipvs',
          hint: `Choose the mode nftables or iptables. Or allow all traffic from ${network.podCidr} to ${network.serviceCidr} yourself, and pass --skip-check firewall.`,
        })
      : undefined,
  ].filter((one) => one !== undefined);
}

/** Outbound rules are left to the administrator. Paths to other hosts are tested, but paths to pods cannot be until pods exist. */
function keptIn({ cluster: { network } }: PreflightContext, host: Host, facts: Facts): PreflightFinding | undefined {
  const found = facts.firewall.dropChains?.find(({ hook }) => hook === 'output');
  if (found === undefined || isOurs(facts) || !isNode(host)) return undefined;
  return finding('warning', host.name, {
    what: `outgoing packets are dropped by default (chain ${found.family} ${found.table} ${found.chain}), and the plan adds no outbound rules`,
    hint: `Allow all outbound traffic to ${network.podCidr} and ${network.serviceCidr}, and the cluster's ports to its hosts; otherwise all pod probes fail.`,
  });
}

/** Only a custom network.nodeCidrs can lack the address. */
function overlayBlocked(context: PreflightContext, host: Host, facts: Facts): PreflightFinding | undefined {
  const { cluster } = context;
  const source = podNetworkOf(context).overlaySource?.(cluster, host, facts);
  if (source === undefined || cluster.network.nodeCidrs.some((network) => contains(network, source))) return undefined;
  return finding('error', host.name, {
    what: `it sends pod traffic from ${source} (${host.interface!}), which is not in network.nodeCidrs, so the other nodes would drop it`,
    hint: `Add ${source}/32 to network.nodeCidrs.`,
  });
}

/** Nodes need br_netfilter, which subjects the traffic on all bridges to the FORWARD rules. */
function guestsCutOff({ cluster: { network } }: PreflightContext, host: Host, facts: Facts): PreflightFinding | undefined {
  const bridges = facts.kernelFeatures.unfilteredBridges ?? [];
  const drops =
    (facts.iptables.forwardPolicy === 'DROP' && network.forwarding !== 'accept') ||
    otherDrops(facts).some(({ hook }) => hook === 'forward');
  if (bridges.length === 0 || !drops || !isNode(host)) return undefined;
  const bridge = quote(bridges[0]!);
  const rule = facts.firewall.ufw
    ? `ufw route allow in on ${bridge} out on ${bridge}`
    : `iptables -I FORWARD -i ${bridge} -o ${bridge} -j ACCEPT, the same for IPv6 or in nftables, and at every boot`;
  return finding(isOurs(facts) ? 'warning' : 'error', host.name, {
    what: `the guests on ${list(bridges)} would be cut off: on a node, bridged traffic goes through the firewall, which drops forwarded packets`,
    hint: `Allow their traffic (${rule}), and pass --skip-check firewall.`,
  });
}

/** Describes which sources are allowed on which ports, as the forwarding component configures them. */
function opened({ cluster, requiredPorts }: PreflightContext, host: Host): string {
  const { podCidr } = cluster.network;
  const openings = requiredPorts(host).flatMap((port) =>
    admitted(cluster, port).map((cidr) => ({ cidr, place: `${port.port}/${port.protocol}` })),
  );
  const byNetwork = [...groupBy(openings, ({ cidr }) => cidr)].map(([cidr, own]) => ({
    cidr,
    places: list(own.map(({ place }) => place)),
  }));
  return [...groupBy(byNetwork, ({ places }) => places)]
    .map(([places, own]) => {
      const who = own.map(({ cidr }) => (cidr === podCidr ? `pods (${podCidr})` : cidr.replace('/32', '')));
      return `${who.length <= 6 ? list(who) : `${who.length} addresses and networks of the nodes`} on ${places}`;
    })
    .join('; ');
}
