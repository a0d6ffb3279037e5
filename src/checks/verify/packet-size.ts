import { count } from '../../base/words.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import { failing, list, notTried, verdict, type VerifyFinding, type VerifyCheck } from './verify.ts';

/** If the network between hosts has a smaller MTU than advertised, small packets pass but every real transfer hangs. */
export const packetSize: VerifyCheck = {
  id: 'packet-size',
  title: 'Full-size packets pass between pods',
  covers: isNode,
  smokeTest: true,
  run(context) {
    const { smokeTest, cluster } = context;
    const nodes = Object.keys(smokeTest.pods).filter((node) => smokeTest.pods[node]!.address !== undefined);
    const nodeOf = (pod: string): string => nodes.find((node) => smokeTest.pods[node]!.name === pod) ?? pod;
    const small = (from: string, to: string): boolean =>
      smokeTest.calls[from]!.some((call) => call.kind === 'pod' && call.to === to && call.ok);
    const pairs = nodes.flatMap((from) =>
      smokeTest.calls[from]!.filter((call) => call.kind === 'large' && small(from, call.to)).map((call) => ({ from, ...call })),
    );
    if (pairs.length === 0) return notTried('no pod reaches another');
    const { mtuField, mtu } = podNetworkOf(context).encapsulation(cluster);
    const otherwise = mtuField ? `, or set ${mtuField}${mtu ? ` (now ${mtu})` : ''}` : '';
    const findings: VerifyFinding[] = nodes.flatMap((from) => {
      const lost = pairs.filter((call) => call.from === from && !call.ok);
      if (lost.length === 0) return [];
      return [
        failing(from, `small packets reach ${list(lost.map(({ to }) => `the pod on ${nodeOf(to)}`))}, large ones do not`, {
          hint: `the network between the hosts has a smaller MTU than their interfaces: correct the interface MTU${otherwise}`,
          evidence: lost
            .slice(0, 3)
            .map(({ to, answer }) => `${from} to ${nodeOf(to)}: ${answer}`)
            .join('\n'),
        }),
      ];
    });
    return verdict(findings, { message: count(pairs.length, 'pair') });
  },
};
