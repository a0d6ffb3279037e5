import { count } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { failing, list, notTried, verdict, type VerifyCheck, type VerifyContext } from './verify.ts';

/** The pods' way out has somebody at its end whom every node needs: its first name server that is not the host itself. */
export function targetOf({ facts }: VerifyContext, host: Host): string | undefined {
  return facts[host.name]?.resolvConf.nameservers.find((address) => /^\d+\.\d+\.\d+\.\d+$/.test(address) && !address.startsWith('127.'));
}

export const outside: VerifyCheck = {
  id: 'outside',
  title: 'Pods can reach addresses outside the cluster',
  covers: isNode,
  deep: true,
  trial: true,
  applies: (context) => context.cluster.hosts.some((host) => isNode(host) && targetOf(context, host) !== undefined),
  run({ trial }) {
    const calls = Object.entries(trial.calls).flatMap(([node, own]) =>
      own.filter(({ kind }) => kind === 'outside').map((call) => ({ node, ...call })),
    );
    if (calls.length === 0) return notTried('no pod runs');
    const findings = calls
      .filter(({ ok }) => !ok)
      .map(({ node, to, answer }) =>
        failing(node, `a pod here does not reach ${to}, the name server of its node`, {
          hint: "outbound pod traffic uses the address of the node (flannel's rules in POSTROUTING), and is forwarded: see the forwarding check",
          evidence: `${node} to ${to}, UDP port 53: ${answer}`,
        }),
      );
    return verdict(findings, { message: `from ${count(calls.length, 'node')} to ${list([...new Set(calls.map(({ to }) => to))])}` });
  },
};
