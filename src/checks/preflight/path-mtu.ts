import { fold, type Bundle } from '../network/fold.ts';
import { mtuOf, orSetMtu } from './mtu.ts';
import { finding, list, several, type PreflightCheck } from './preflight.ts';

/** Reports the tests with unfragmented packets: a link with a smaller MTU passes small packets and silently drops large ones. */
export const pathMtu: PreflightCheck = {
  id: 'path-mtu',
  title: 'The path MTU between hosts is large enough for pod traffic',
  run(context) {
    const { network, cluster, hosts } = context;
    if (network === undefined) return [];
    const short = network.sizes.filter(({ needed, passed }) => passed < needed);
    const carried = Math.min(...short.map(({ passed }) => passed));
    const interfaces = (names: readonly string[]): string => {
      const seen = new Map<number, string[]>();
      for (const host of cluster.hosts.filter(({ name }) => names.includes(name))) {
        const mtu = hosts[host.name] === undefined ? undefined : mtuOf(host, hosts[host.name]!);
        if (mtu !== undefined) seen.set(mtu, [...(seen.get(mtu) ?? []), host.name]);
      }
      return list([...seen].map(([mtu, on]) => `${mtu} on ${several(on)}`));
    };
    return fold(short.map(({ from, to, needed, passed }) => ({ from, to, what: JSON.stringify([needed, passed]) }))).flatMap(
      ({ from, to, what, both }) =>
        what.map((one) => {
          const [needed, passed] = JSON.parse(one) as [number, number];
          return finding('warning', [], {
            what: `packets of ${needed} bytes do not pass ${way({ from, to, both })}, ${passed} do; the MTU of their interfaces is ${interfaces([...from, ...to])}`,
            hint: `Give the interfaces and the network between them the same MTU${orSetMtu(context, carried)}: large packets between pods of those nodes are lost otherwise.`,
          });
        }),
    );
  },
};

function way({ from, to, both }: Pick<Bundle, 'from' | 'to'> & { both: boolean | undefined }): string {
  if (both) return `between ${from[0]!} and ${to.length > 1 ? 'each of ' : ''}${several(to)}`;
  return from === to ? `between ${several(to)}` : `from ${several(from)} to ${several(to)}`;
}
