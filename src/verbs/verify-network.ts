import { API_VERSION } from '../base/api-version.ts';
import type { Finding } from '../checks/check.ts';
import { measureNetwork } from '../checks/network/measure.ts';
import type { Measured, Passage } from '../checks/network/measured.ts';
import { networkNeeds } from '../checks/network/needs.ts';
import { clock } from '../checks/preflight/clock.ts';
import { preflightContext } from '../checks/preflight/context.ts';
import { preflight } from '../checks/preflight/index.ts';
import { mtu } from '../checks/preflight/mtu.ts';
import { nodeNetwork } from '../checks/preflight/node-network.ts';
import { pathMtu } from '../checks/preflight/path-mtu.ts';
import { reachability } from '../checks/preflight/reachability.ts';
import { withKnownHosts } from '../components/declare.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import type { OpenCluster } from './open/cluster.ts';
import { readAll } from './verify.ts';

const checks = [clock, nodeNetwork, mtu, reachability, pathMtu];

/**
 * All pairs are tested up to this many hosts. Twice as many take 1.6 GB on this machine and nearly all of the hosts'
 * listening time (measured).
 */
const ALL_PAIRS = 300;

/** Tests the network between the hosts, with or without an installed cluster. Changes nothing. */
export async function verifyNetwork(open: OpenCluster): Promise<NetworkReport> {
  const { cluster, providers, facts, versions, now, unread = [] } = await readAll(open);
  const { emit, runner, stop, skipCheck } = open;
  emit({ code: 'stage', stage: 'verify', detail: 'testing the network between the hosts' });
  const known = withKnownHosts({ cluster, providers, facts, versions });
  const measured = await measureNetwork(networkNeeds({ ...known, some: cluster.hosts.length > ALL_PAIRS }), {
    cluster,
    providers,
    facts,
    runner,
    stop,
  });
  stop.throwIfAborted();
  const findings = preflight(
    preflightContext(known, measured),
    checks.filter(({ id }) => !skipCheck.includes(id)),
  );
  const silent = unread.map(({ host, error }) => ({
    check: 'hosts',
    severity: 'error' as const,
    hosts: [host.name],
    what: error.message,
    hint: error.hint ?? 'is it up, and does the network to it work?',
  }));
  const about = { cluster, facts, findings: [...silent, ...findings], time: new Date(now), ms: performance.now() - open.start };
  return networkReport(measured, about);
}

/** The machine-readable result of `slipway verify --network`; a documented contract. */
export interface NetworkReport {
  apiVersion: typeof API_VERSION;
  kind: 'NetworkReport';
  cluster: string;
  hosts: readonly string[];
  /** ISO 8601 in UTC. */
  time: string;
  seconds: number;
  /** Nothing that is needed is blocked, and no finding is an error. */
  ok: boolean;
  /** Every tested pair of hosts, in the direction in which the connection is needed. */
  pairs: readonly {
    from: string;
    to: string;
    ports: readonly Pick<Passage, 'protocol' | 'port' | 'by' | 'state' | 'why'>[];
    /** In bytes. Present if full-size packets were tested. */
    size?: { needed: number; passed: number } | undefined;
  }[];
  /** Milliseconds by which a host's clock is ahead of the operator's; within one round trip. */
  clocks: Readonly<Record<string, number>>;
  findings: readonly Finding[];
}

export function networkReport(
  { passages, sizes }: Measured,
  about: { cluster: Cluster; facts: Readonly<Record<string, Facts>>; findings: readonly Finding[]; time: Date; ms: number },
): NetworkReport {
  const pairs = new Map<string, Passage[]>();
  for (const passage of passages) {
    const key = `${passage.from} ${passage.to}`;
    pairs.set(key, [...(pairs.get(key) ?? []), passage]);
  }
  const sizeOf = new Map(sizes.map(({ from, to, needed, passed }) => [`${from} ${to}`, { needed, passed }]));
  const hosts = about.cluster.hosts.map(({ name }) => name);
  return {
    apiVersion: API_VERSION,
    kind: 'NetworkReport',
    cluster: about.cluster.name,
    hosts,
    time: about.time.toISOString(),
    seconds: Math.round(about.ms / 10) / 100,
    ok: about.findings.every(({ severity }) => severity !== 'error'),
    pairs: hosts.flatMap((from) =>
      hosts.flatMap((to) => {
        const own = pairs.get(`${from} ${to}`);
        if (own === undefined) return [];
        const size = sizeOf.get(`${from} ${to}`);
        return [
          {
            from,
            to,
            ports: own.map(({ protocol, port, by, state, why }) => ({ protocol, port, by, state, ...(why === undefined ? {} : { why }) })),
            ...(size === undefined ? {} : { size }),
          },
        ];
      }),
    ),
    clocks: Object.fromEntries(
      hosts.flatMap((name) => {
        const clock = about.facts[name]?.clock;
        return clock === undefined ? [] : [[name, clock.host - clock.operator]];
      }),
    ),
    findings: about.findings,
  };
}
