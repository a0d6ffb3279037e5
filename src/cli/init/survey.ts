import type { Cluster, Host } from '../../config/cluster.ts';
import type { SecretQuestion } from '../../remote/target.ts';
import type { Probe, ProbeResult } from './probe.ts';

/** The result for a host; undefined while it is being checked. */
export type Seen = ProbeResult | undefined;

/** Checks hosts in the background while the wizard asks questions. */
export interface Survey {
  /** Sets the current hosts. Results are kept for hosts whose address and SSH settings are unchanged, and discarded for the others. */
  follow(cluster: Cluster): void;
  /** Checks these hosts again. */
  again(hosts: readonly string[]): void;
  /** In the order of the cluster. */
  results(): ReadonlyMap<string, Seen>;
  /** Resolves when no check is running. Rejects if the probe was interrupted. */
  settled(): Promise<void>;
  onChange(callback: () => void): () => void;
}

export interface SurveyOptions {
  probe: Probe;
  signal: AbortSignal;
  /** Host keys that the user has confirmed, as returned by keyId. */
  accepted: ReadonlySet<string>;
  /** Passwords and passphrases that the user has typed. */
  secret(question: SecretQuestion): string | undefined;
  /** Called when the secret for this question did not work. */
  refused(question: SecretQuestion): void;
}

interface Look {
  way: string;
  result: Seen;
  done: Promise<void>;
  stop: AbortController;
}

export function createSurvey({ probe, signal, accepted, secret, refused }: SurveyOptions): Survey {
  let cluster: Cluster | undefined;
  const looks = new Map<string, Look>();
  const listeners = new Set<() => void>();
  const changed = (): void => listeners.forEach((callback) => callback());

  const look = (hosts: readonly Host[]): void => {
    if (cluster === undefined || hosts.length === 0) return;
    const stop = new AbortController();
    const started = new Map(
      hosts.map((host): [string, Look] => [host.name, { way: wayTo(host), result: undefined, done: Promise.resolve(), stop }]),
    );
    const done = probe(
      { cluster, hosts: [...started.keys()], accepted, secret, signal: AbortSignal.any([signal, stop.signal]) },
      (host, result) => {
        const mine = started.get(host);
        if (mine !== undefined) mine.result = result;
        if (result.kind === 'error' && result.wanted !== undefined) refused(result.wanted);
        changed();
      },
    );
    // `settled` reports the error. Until then, avoid an unhandled rejection.
    done.catch(() => {});
    for (const [host, mine] of started) {
      mine.done = done;
      looks.set(host, mine);
    }
    changed();
  };
  const forget = (host: string): void => {
    const old = looks.get(host);
    looks.delete(host);
    if (old !== undefined && ![...looks.values()].some(({ stop }) => stop === old.stop)) old.stop.abort();
  };

  return {
    follow(next) {
      cluster = next;
      const ways = new Map(next.hosts.map((host) => [host.name, wayTo(host)]));
      const stale = [...looks].filter(([host, { way }]) => ways.get(host) !== way);
      for (const [host] of stale) forget(host);
      look(next.hosts.filter(({ name }) => !looks.has(name)));
      if (stale.length > 0) changed();
    },
    again(hosts) {
      hosts.forEach(forget);
      look(cluster?.hosts.filter(({ name }) => hosts.includes(name)) ?? []);
    },
    results: () => new Map(cluster?.hosts.map(({ name }) => [name, looks.get(name)?.result])),
    async settled() {
      await Promise.all([...looks.values()].map(({ done }) => done));
    },
    onChange(callback) {
      listeners.add(callback);
      return () => void listeners.delete(callback);
    },
  };
}

const wayTo = ({ address, ssh }: Host): string => JSON.stringify([address, ssh]);
