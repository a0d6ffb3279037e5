import { count } from '../../base/words.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { failing, list, notTried, verdict, type VerifyCheck, type VerifyContext } from './verify.ts';

/** The target of the outbound test, which every node needs anyway: its first name server that is not on the host itself. */
export function targetOf({ facts }: VerifyContext, host: Host): string | undefined {
  return facts[host.name]?.resolvConf.nameservers.find((address) => /^\d+\.\d+\.\d+\.\d+$/.test(address) && !address.startsWith('127.'));
}

export const outside: VerifyCheck = {
  id: 'outside',
  title: 'Pods can reach addresses outside the cluster',
  covers: isNode,
  deep: true,
  smokeTest: true,
  applies: (context) => context.cluster.hosts.some((host) => isNode(host) && targetOf(context, host) !== undefined),
  run(context) {
    const { smokeTest } = context;
    const calls = Object.entries(smokeTest.calls).flatMap(([node, own]) =>
      own.filter(({ kind }) => kind === 'outside').map((call) => ({ node, ...call })),
    );
    if (calls.length === 0) return notTried('no pod runs');
    const findings = calls
      .filter(({ ok }) => !ok)
      .map(({ node, to, answer }) =>
        failing(node, `a pod here does not reach ${to}, the name server of its node`, {
          hint: podNetworkOf(context).hints.egress,
          evidence: `${node} to ${to}, UDP port 53: ${answer}`,
        }),
      );
    return verdict(findings, { message: `from ${count(calls.length, 'node')} to ${list([...new Set(calls.map(({ to }) => to))])}` });
  },
};
