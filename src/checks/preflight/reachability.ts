import { groupBy } from '../../base/group.ts';
import { hasFirewall, firewallBlocks } from '../../components/forwarding.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { fold, type Bundle } from '../network/fold.ts';
import type { Need } from '../network/measured.ts';
import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, list, several, type PreflightCheck } from './preflight.ts';

/** Reports the tests with real listeners, for exactly the hosts and ports that the components declare. */
export const reachability: PreflightCheck = {
  id: 'reachability',
  title: 'Hosts can reach each other on the required ports',
  run(context) {
    const { cluster, network, hosts, isTold } = context;
    if (network === undefined) return [];
    const { overlayPort } = podNetworkOf(context).traffic(cluster);
    const addresses = new Map(cluster.hosts.map(({ name, privateAddress }) => [name, privateAddress!]));
    /** Whether the target's firewall does not allow the source yet, in which case a blocked connection is expected. */
    const isUnlisted = ({ from, to, port }: Need): boolean => {
      const facts = hosts[to];
      if (facts === undefined) return false;
      if (!isOurs(facts)) return hasFirewall(facts);
      return (hasFirewall(facts) || port === overlayPort) && firewallBlocks(facts, addresses.get(from)!, port);
    };
    const closed = network.passages.filter(({ state }) => state === 'blocked');
    const isExcused = (passage: (typeof closed)[number]): boolean => passage.why !== FORBIDDEN && isUnlisted(passage);
    const blocked = closed.filter((passage) => !isExcused(passage));
    const notUpdated = [
      ...new Set(closed.filter((passage) => isUnlisted(passage) && isOurs(hosts[passage.to]!) && !isTold(passage.to)).map(({ to }) => to)),
    ];
    const untried = [...new Set(closed.filter(isExcused).map(({ to }) => to))].filter((host) => !isOurs(hosts[host]!));
    // Unreachable hosts and hosts that refuse connections have different reasons, so they are grouped separately.
    const bundles = [...groupBy(blocked, ({ why }) => why ?? '')].flatMap(([why, alike]) =>
      fold(alike.map(({ from, to, protocol, port, by }) => ({ from, to, what: `${protocol} port ${port} (${by})` }))).map((bundle) => ({
        ...bundle,
        why,
      })),
    );
    return [
      ...bundles.map((bundle) =>
        finding('error', [], { what: `${sentence(bundle)}: ${words(bundle.why)}`, hint: firewallHint(bundle, hosts, bundle.why) }),
      ),
      ...(notUpdated.length === 0
        ? []
        : [
            finding('error', [], {
              what: `the firewall of ${several(notUpdated)} does not allow the new hosts yet, and this run would not update it`,
              hint: 'Add them with slipway join, or run slipway apply without --limit.',
            }),
          ]),
      ...untried.map((host) =>
        finding('warning', host, {
          what: 'its firewall prevents checking whether an external one, such as a security group, allows the other hosts',
          hint: 'Any firewall between the hosts must allow the same traffic that the plan allows in the host firewall.',
        }),
      ),
      ...Object.entries(network.silent).map(([host, reason]) =>
        finding('warning', host, {
          what: `connectivity to and from the other hosts could not be tested: ${reason}`,
          hint: 'Connections between all other hosts were tested; slipway verify --network shows them.',
        }),
      ),
    ];
  },
};

const FORBIDDEN = 'Operation not permitted';

function sentence({ from, to, what, both }: Bundle): string {
  if (both) return `${from[0]!} and ${to.length > 1 ? 'each of ' : ''}${several(to)} do not reach each other on ${list(what)}`;
  if (from === to) return `${several(to)} do not reach each other on ${list(what)}`;
  return `${several(from)} ${from.length === 1 ? 'does' : 'do'} not reach ${several(to)} on ${list(what)}`;
}

/** Translates the kernel's error message into plain words. */
function words(why: string): string {
  switch (why) {
    case 'Connection timed out':
      return 'no answer within 2 s';
    case FORBIDDEN:
      return 'its own firewall forbids it (OUTPUT)';
    default:
      return why === '' ? why : why[0]!.toLowerCase() + why.slice(1);
  }
}

function firewallHint({ from, to, what, both }: Bundle, hosts: Readonly<Record<string, Facts>>, why: string): string {
  if (why === FORBIDDEN) return `Allow it in the firewall of ${several(from)}; iptables-save and nft list ruleset show its rules.`;
  const ports = list(what.map((one) => one.replace(/^(\w+) port (\d+).*/, '$1 $2')));
  const ends = both ? [...from, ...to] : to;
  const managed = (kind: 'firewalld' | 'ufw'): string[] => ends.filter((host) => hosts[host]?.firewall[kind] === true);
  const [firewalld, ufw] = [managed('firewalld'), managed('ufw')];
  return [
    `Allow ${ports} ${both || from === to ? 'on these hosts, each from the others,' : `on ${several(to)} from ${several(from)},`} and in any firewall between them (including security groups).`,
    ...(firewalld.length > 0
      ? [
          `firewalld on ${several(firewalld)}: firewall-cmd --permanent ${what.map((one) => one.replace(/^(\w+) port (\d+).*/, '--add-port=$2/$1')).join(' ')} && firewall-cmd --reload.`,
        ]
      : []),
    ...(ufw.length > 0
      ? [`ufw on ${several(ufw)}: ${what.map((one) => one.replace(/^(\w+) port (\d+).*/, 'ufw allow $2/$1')).join(' && ')}.`]
      : []),
    ...(firewalld.length + ufw.length === 0 ? ['iptables-save and nft list ruleset show a host’s own rules.'] : []),
  ].join(' ');
}
