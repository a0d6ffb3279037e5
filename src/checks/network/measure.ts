import { groupBy } from '../../base/group.ts';
import { randomBytes } from 'node:crypto';
import { messageOf } from '../../base/errors.ts';
import type { Runner, Session } from '../../remote/runner.ts';
import type { Known } from '../preflight/context.ts';
import type { Measured, Need, Passage, PathSize } from './measured.ts';
import { neededSize, stranger } from './needs.ts';
import { probeAgentScript } from './probe-agent.ts';

export interface MeasureOptions extends Pick<Known, 'cluster' | 'providers' | 'facts'> {
  runner(host: string): Promise<Runner>;
  /** When aborted, the measurement returns early with partial results. The caller must check the signal. */
  stop: AbortSignal;
}

/** Timeouts in milliseconds. `arriving` is how long to wait for missing packets after the last one was sent. */
const patience = { ready: 10_000, sending: 20_000, arriving: 500, ending: 5_000 };

/** The size in bytes of the datagram that tests whether a UDP port is open. */
const SMALL = 100;
/** Common MTUs: Ethernet, DSL, tunnels, clouds and other overlays. The smallest is the minimum that software in pods relies on. */
const LADDER = [1500, 1492, 1476, 1460, 1450, 1420, 1400, 1350, 1300, 1280];

/** One connection or datagram to test. */
interface Probe {
  from: string;
  to: string;
  protocol: 'tcp' | 'udp';
  port: number;
  size: number;
  /** Undefined while unknown, empty on success, and otherwise the reason for the failure. */
  outcome?: string;
}

/** One host that listens and probes. */
interface ProbeAgent {
  session: Session;
  ready: boolean;
  sent: boolean;
  /** Why the agent has stopped. */
  over?: string;
}

/**
 * Tests the required connectivity with real listeners, using one session per host, all in parallel. Leaves nothing behind. It takes two
 * round trips if everything passes, and two seconds for a blocked path. Never throws: the result names hosts that could not be tested.
 */
export async function measureNetwork(needs: readonly Need[], options: MeasureOptions): Promise<Measured> {
  const { cluster, facts } = options;
  const hosts = [...new Set(needs.flatMap(({ from, to }) => [from, to]))];
  const agents = await startProbeAgents(hosts, options);
  const addresses = new Map(cluster.hosts.map(({ name, privateAddress }) => [name, privateAddress!]));
  const addressOf = (name: string): string => addresses.get(name)!;
  try {
    const incoming = groupBy(needs, ({ to }) => to);
    for (const [name, { session }] of agents.all) {
      const own = (incoming.get(name) ?? []).filter((need) => stranger(facts[name]!, need) === undefined);
      for (const line of new Set(own.map(({ protocol, port }) => `listen ${protocol} ${port}`))) session.writeLine(line);
      session.writeLine('ready');
    }
    await agents.until(() => agents.all.every(([, { ready, over }]) => ready || over !== undefined), patience.ready);
    for (const [, agent] of agents.all) if (!agent.ready) agent.over ??= 'its listener did not start in time';

    const unknown = (need: Need): string | undefined => {
      const holder = stranger(facts[need.to]!, need);
      return holder !== undefined
        ? `the port is in use${holder === '' ? '' : ` by ${holder}`}`
        : (agents.silent(need.from) ?? agents.silent(need.to) ?? agents.deaf.get(`${need.to} ${need.protocol} ${need.port}`));
    };
    const tried = needs.filter((need) => unknown(need) === undefined);
    const probesOf = (need: Need, sizes: readonly number[]): Probe[] => sizes.map((size) => ({ ...need, size }));
    const first = new Map(
      tried.map((need) => {
        const needed = need.protocol === 'udp' ? neededSize(options, need.from) : undefined;
        return [need, probesOf(need, needed === undefined ? [SMALL] : [SMALL, needed])] as const;
      }),
    );
    await agents.run([...first.values()].flat(), addressOf);

    // Where full-size packets are lost, find the largest size that passes.
    const short = [...first].filter(([, [small, whole]]) => small!.outcome === '' && whole !== undefined && whole.outcome !== '');
    const ladder = new Map(
      short.map(([need, [, whole]]) => [
        need,
        probesOf(need, [
          ...new Set([neededSize(options, need.to) ?? SMALL, ...LADDER].filter((size) => size > SMALL && size < whole!.size)),
        ]),
      ]),
    );
    if (short.length > 0) await agents.run([...ladder.values()].flat(), addressOf);

    const passages = needs.map((need): Passage => {
      const small = first.get(need)?.[0];
      if (small === undefined) return { ...need, state: 'unknown', why: unknown(need) };
      const silent = agents.silent(need.from) ?? (need.protocol === 'udp' ? agents.silent(need.to) : undefined);
      if (small.outcome === undefined && silent !== undefined) return { ...need, state: 'unknown', why: silent };
      return small.outcome === '' ? { ...need, state: 'ok' } : { ...need, state: 'blocked', why: small.outcome ?? 'nothing arrives' };
    });
    const sizes = [...first].flatMap(([need, [small, whole]]): PathSize[] => {
      if (small!.outcome !== '' || whole === undefined || agents.silent(need.from) !== undefined || agents.silent(need.to) !== undefined)
        return [];
      const passed = [small!, whole, ...(ladder.get(need) ?? [])].filter(({ outcome }) => outcome === '').map(({ size }) => size);
      return [{ from: need.from, to: need.to, needed: whole.size, passed: Math.max(...passed) }];
    });
    const silent = hosts.flatMap((name) => {
      const reason = agents.silent(name);
      return reason === undefined ? [] : [[name, reason]];
    });
    return { passages, sizes, silent: Object.fromEntries(silent) as Record<string, string> };
  } finally {
    await agents.close();
  }
}

interface ProbeAgents {
  /** The hosts to which a connection was established. */
  readonly all: readonly (readonly [string, ProbeAgent])[];
  /** Maps `HOST PROTOCOL PORT` to the reason why the host cannot listen there. */
  readonly deaf: ReadonlyMap<string, string>;
  /** Why a host neither listens nor probes. */
  silent(host: string): string | undefined;
  /** Waits at most `ms` milliseconds for a condition, which is rechecked whenever a host prints a line. */
  until(condition: () => boolean, ms: number): Promise<void>;
  /** Runs the probes, and returns when all have passed or no more results are expected. */
  run(probes: readonly Probe[], addressOf: (host: string) => string): Promise<void>;
  close(): Promise<void>;
}

async function startProbeAgents(hosts: readonly string[], { cluster, runner, stop }: MeasureOptions): Promise<ProbeAgents> {
  const token = randomBytes(8).toString('hex');
  const waiting = new Set<() => void>();
  const changed = (): void => {
    for (const look of waiting) look();
  };
  const deaf = new Map<string, string>();
  const failed = new Map<string, string>();
  /** Indexed by id. Probes from earlier rounds keep their ids, so a late packet is not attributed to another probe. */
  const probes: Probe[] = [];
  const left = { unpassed: 0, unknown: 0 };
  const settle = (probe: Probe, outcome: string): void => {
    // A datagram is sent three times, so a success overrides a failure.
    if (probe.outcome === '' || (probe.outcome !== undefined && outcome !== '')) return;
    if (probe.outcome === undefined) left.unknown--;
    if (outcome === '') left.unpassed--;
    probe.outcome = outcome;
  };

  const open = async (name: string): Promise<(readonly [string, ProbeAgent])[]> => {
    const address = cluster.hosts.find((host) => host.name === name)!.privateAddress!;
    let remote: Runner;
    try {
      remote = await runner(name);
    } catch (error) {
      failed.set(name, messageOf(error));
      return [];
    }
    const onLine = (line: string): void => {
      const [what, first, second, ...rest] = line.split(' ') as [string, string?, string?, ...string[]];
      if (what === 'ready') agent.ready = true;
      else if (what === 'sent') agent.sent = true;
      else if (what === 'none') agent.over = 'it has neither perl nor python3 to run a listener';
      else if (what === 'deaf') deaf.set(`${name} ${first ?? ''} ${second ?? ''}`, `nothing can listen there: ${rest.join(' ')}`);
      else {
        const probe = probes[Number(first)];
        if (probe === undefined) return;
        if (what === 'ok' || what === 'got') settle(probe, '');
        else if (what === 'failed') settle(probe, line.split(' ').slice(2).join(' '));
      }
      changed();
    };
    const agent: ProbeAgent = { session: remote.open(probeAgentScript({ address, token }), { onLine }), ready: false, sent: false };
    agent.session.done
      .then(
        ({ code, stderr }) => (agent.over ??= `the probe ended with exit code ${code}: ${stderr.trim().split('\n').at(-1) ?? ''}`),
        (error: unknown) => (agent.over ??= messageOf(error)),
      )
      .finally(changed)
      .catch(() => {});
    return [[name, agent]];
  };

  const until = async (condition: () => boolean, ms: number): Promise<void> => {
    let look!: () => void;
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      look = () => {
        if (condition() || stop.aborted) resolve();
      };
      waiting.add(look);
      stop.addEventListener('abort', look);
      timer = setTimeout(resolve, ms);
      look();
    });
    clearTimeout(timer);
    waiting.delete(look);
    stop.removeEventListener('abort', look);
  };

  const all = (await Promise.all(hosts.map(open))).flat();
  const byName = new Map(all);
  return {
    all,
    deaf,
    silent: (host) => failed.get(host) ?? byName.get(host)?.over,
    until,
    async run(wanted, addressOf) {
      const first = probes.length;
      for (const probe of wanted) probes.push(probe);
      Object.assign(left, { unpassed: wanted.length, unknown: wanted.length });
      const numbered = wanted.map((probe, i) => ({ probe, id: first + i }));
      const outgoing = groupBy(numbered, ({ probe }) => probe.from);
      for (const [name, agent] of all) {
        const own = outgoing.get(name) ?? [];
        agent.sent = own.length === 0;
        if (own.length === 0 || agent.over !== undefined) continue;
        // Stagger the order, so that the agents do not all start with the same host.
        const start = hosts.indexOf(name) % own.length;
        for (const { probe, id } of [...own.slice(start), ...own.slice(0, start)]) {
          const { protocol, to, port, size } = probe;
          agent.session.writeLine(`${protocol} ${id} ${addressOf(to)} ${port}${protocol === 'udp' ? ` ${size}` : ''}`);
        }
        agent.session.writeLine('go');
      }
      const settled = (): boolean => all.every(([, { sent, over }]) => sent || over !== undefined);
      await until(() => left.unpassed === 0 || settled(), patience.sending);
      await until(() => left.unknown === 0, patience.arriving);
    },
    async close() {
      for (const [, { session }] of all) session.end();
      const ended = Promise.allSettled(all.map(([, { session }]) => session.done));
      let timer: NodeJS.Timeout | undefined;
      await Promise.race([ended, new Promise((resolve) => (timer = setTimeout(resolve, patience.ending)))]);
      clearTimeout(timer);
    },
  };
}
