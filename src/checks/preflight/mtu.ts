import { podNetworkOf, type Setup } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import { interfaceWith, type Facts } from '../../facts/facts.ts';
import type { Host } from '../../config/cluster.ts';
import { finding, list, type PreflightCheck } from './preflight.ts';

/** The hint's alternative for a network whose MTU is `carried`, if the pod network has an MTU setting. */
export function orSetMtu(setup: Setup, carried: number): string {
  const { mtuField, overhead } = podNetworkOf(setup).encapsulation(setup.cluster);
  return mtuField === undefined ? '' : `, or set ${mtuField} to ${carried - overhead}`;
}

/** The smallest MTU that IPv6 allows, and that pods' software can count on. */
const smallest = 1280;

export const mtu: PreflightCheck = {
  id: 'mtu',
  title: 'All hosts have the same MTU',
  run(context) {
    const { cluster, hosts, network } = context;
    const seen = cluster.hosts.filter(isNode).flatMap((host) => {
      const facts = hosts[host.name];
      const value = facts === undefined ? undefined : mtuOf(host, facts);
      return value === undefined ? [] : [{ name: host.name, mtu: value }];
    });
    const { name: encapsulation, overhead, mtuField, mtu: wanted } = podNetworkOf(context).encapsulation(cluster);
    const values = [...new Set(seen.map((one) => one.mtu))].sort((a, b) => a - b);
    // Pairs that were tested with full-size packets are reported by the path-mtu check.
    const tried = new Set(network?.sizes.map(({ from, to }) => `${from} ${to}`));
    const untried = seen.some((one) => seen.some((other) => one.mtu !== other.mtu && !tried.has(`${one.name} ${other.name}`)));
    const differ =
      !untried || (wanted !== undefined && wanted <= values[0]! - overhead)
        ? []
        : [
            finding(
              'warning',
              seen.map(({ name }) => name),
              {
                what: `the MTU of their interfaces differs: ${list(values.map((value) => `${value} on ${list(seen.filter((one) => one.mtu === value).map(({ name }) => name))}`))}`,
                hint: `Make it the same${orSetMtu(context, values[0]!)}: large packets between those nodes are lost otherwise.`,
              },
            ),
          ];
    return [
      ...differ,
      ...seen.flatMap(({ name, mtu: value }) => {
        const left = value - overhead;
        if (wanted !== undefined && wanted > left)
          return [
            finding('error', name, {
              what: `${mtuField!} ${wanted} does not fit: its interface carries ${value} bytes, of which ${encapsulation} leaves ${left}`,
              hint: `Set ${mtuField!} to ${left} or less, or leave it out.`,
            }),
          ];
        if (left < smallest)
          return [
            finding('warning', name, {
              what: `its MTU of ${value} leaves pods only ${left} bytes`,
              hint: 'Raise the MTU of the interface.',
            }),
          ];
        return [];
      }),
    ];
  },
};

/** The MTU of the interface for pod traffic. */
export function mtuOf(host: Host, facts: Facts): number | undefined {
  const named = facts.interfaces.find(({ name }) => name === host.interface);
  return (named ?? interfaceWith(facts, host.privateAddress))?.mtu;
}
