import { count } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import { failing, notTried, verdict, type VerifyCheck, type VerifyContext } from './verify.ts';

/** Below the ephemeral and NodePort ranges. */
const FIRST = 20_000;

/** A port on which no node listens. */
export function freePort({ cluster, facts }: VerifyContext): number {
  const taken = new Set(cluster.hosts.filter(isNode).flatMap(({ name }) => facts[name]?.listening.map(({ port }) => port) ?? []));
  let port = FIRST;
  while (taken.has(port)) port++;
  return port;
}

export const hostPort: VerifyCheck = {
  id: 'host-port',
  title: 'A hostPort forwards traffic to its pod',
  covers: isNode,
  deep: true,
  smokeTest: true,
  run({ smokeTest }) {
    const calls = Object.entries(smokeTest.calls).flatMap(([from, own]) =>
      own.filter(({ kind }) => kind === 'host-port').map((call) => ({ from, ...call })),
    );
    if (calls.length === 0) return notTried('no pod runs');
    const nodeOf = new Map(Object.entries(smokeTest.pods).map(([node, { name }]) => [name, node]));
    const findings = calls
      .filter(({ ok, answer, to }) => !ok || answer !== to)
      .map(({ from, to, answer }) =>
        failing(nodeOf.get(to) ?? [], "a pod's hostPort is not reached from another host", {
          hint: 'the CNI plugin portmap implements it (chains CNI-HOSTPORT-* in the nat table), and the traffic is forwarded: see the forwarding check; firewalls between the hosts must allow the first free TCP port from 20000 for this check',
          evidence: `${from} to the port of ${to}: ${answer}`,
        }),
      );
    return verdict(findings, { message: `on ${count(new Set(calls.map(({ to }) => to)).size, 'node')}` });
  },
};
