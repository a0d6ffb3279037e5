import type { Writable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import type { Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import type { Runner, Session } from '../remote/runner.ts';
import type { Delivery } from './actions/artifact.ts';
import { piecesOf } from './archives.ts';
import { HEARING, HEARTBEAT_MS } from './heartbeat.ts';
import { GIVING, OPT } from './state.ts';

/** What a host needs to serve its archives to other hosts. */
export interface RelayIdentity {
  /** The address that other hosts connect to. */
  address: string;
  /** The source networks that its firewall allows while it serves. */
  from: readonly string[];
  certificatePem: string;
  keyPem: string;
}

/** What a run needs for its hosts to pass archives on to each other. */
export interface Sharing {
  /** The CA certificate that signs the certificates of serving hosts. */
  caPem: string;
  identity(host: string): Promise<RelayIdentity>;
  /** Whether the operator's link is slower than the links between hosts. Measured by default. */
  isSlow?: boolean;
}

/** How long a host may take to start serving, and to clean up afterwards. */
const OPENING_MS = 20_000;

/** How long hosts wait for a stalled upload to another host, so that one host cannot block all others. */
const STALLED_TRANSFER_MS = 300_000;

/** How long a host waits for more data from a serving host, which may serve up to seven others first. */
const STALLED_SECONDS = 90;

/** After this many failed downloads from one peer, a host stops using that peer. */
const MOST_FAILURES = 2;

/** A host stops using peers after this many have failed it, and a peer is no longer used after it has failed this many hosts. */
const MOST_PEERS = 3;

/** A link is slow if sending this many bytes takes longer than this. The size allows for buffers along the path. */
const measured = { bytes: 16 << 20, ms: 500 };

/** Shell functions that obtain an archive: from standard input or, given a CA, from the peer that the input names. */
export const obtaining = (caPem: string | undefined): Shell =>
  caPem === undefined
    ? 's_obtain() { s_read "$3" >"$4"; }\ns_share() { :; }\n'
    : scriptOf('engine/obtain', { CA_PEM: caPem, GIVING, STALLED: STALLED_SECONDS });

/** Serves archives until its input ends. Prints `giving PORT`. */
const givingScript = ({ certificatePem, keyPem, from }: RelayIdentity): Shell =>
  HEARING + scriptOf('engine/give', { CERTIFICATE: certificatePem, KEY: keyPem, FROM: from, GIVING, OPT });

/** A measurement of the operator's link, taken on the upload to the first host that requests an archive. */
interface Measurement {
  host: string;
  over: Promise<void>;
  count(bytes: number): void;
  /** Undefined means inconclusive: the upload to the next host is measured instead. */
  end(isSlow: boolean | undefined): void;
}

interface Giver {
  address: string;
  port: string;
}

interface Transfer {
  host: string;
  /** Resolves to false when the transfer has stalled for too long. */
  isOver: Promise<boolean>;
  moved(): void;
  end(): void;
}

interface Conversation {
  stdin: Writable;
  /** Called with the size of each chunk. */
  onSent(bytes: number): void;
}

export interface Relay {
  /** Replies to a request for an archive with its bytes, or with the address of a peer that has it. Resolves when the reply is written. */
  supply(host: string, delivery: Delivery & { path: string }, conversation: Conversation): Promise<void>;
  /** Notes that the host has received and verified an archive. Returns the number of bytes that came from peers. */
  arrived(host: string, delivery: Pick<Delivery, 'sha256' | 'size'>): number;
  /** Notes that the host's delivery script has ended. */
  ended(host: string, how: { hasFailed: boolean }): void;
  /** Stops serving on all hosts and cleans up. */
  close(): Promise<void>;
}

/**
 * Distributes archives to many hosts when the operator's link is slower than the links between them. Each archive is uploaded once, and the
 * other hosts wait and download it from the host that received it. A host that cannot reach that peer gets its own upload. On a fast link,
 * every host does.
 */
export function createRelay({ identity, isSlow: known }: Sharing, runner: (host: string) => Promise<Runner>): Relay {
  let isSlow = known;
  const givers = new Map<string, Promise<Giver | undefined>>();
  const sessions: Session[] = [];
  /** By digest: the hosts that have the archive and serve it. */
  const holders = new Map<string, Set<string>>();
  /** By digest: the upload in progress. */
  const receiving = new Map<string, Transfer>();
  /** The peer that each host was last directed to. A repeated request for the same archive means that the peer failed. */
  const lastSource = new Map<string, { sha256: string; giver: string }>();
  const { fail, isUseless } = failures();
  /** Uploads by host and digest: no host is sent the same archive twice. */
  const sent = new Set<string>();
  /** Hosts whose script has ended since their last request. Other hosts must not wait for them. */
  const gone = new Set<string>();
  let measuring: Measurement | undefined;

  const isFast = async (host: string): Promise<boolean> => {
    while (isSlow === undefined && !gone.has(host)) {
      measuring ??= measurement(host, (verdict) => {
        isSlow = verdict;
        measuring = undefined;
      });
      // The measured host must not wait for its own measurement.
      if (measuring.host === host) return false;
      await measuring.over;
    }
    return !isSlow;
  };

  const open = async (host: string): Promise<Giver | undefined> => {
    try {
      const own = await identity(host);
      const remote = await runner(host);
      const port = await new Promise<string | undefined>((resolve) => {
        const session = remote.open(givingScript(own), { onLine: (line) => resolve(/^giving (\d{1,5})$/.exec(line)?.[1]) });
        const beat = setInterval(() => session.writeLine('beat'), HEARTBEAT_MS);
        const late = setTimeout(() => resolve(undefined), OPENING_MS);
        sessions.push(session);
        session.done
          .catch(() => {})
          .finally(() => {
            clearInterval(beat);
            clearTimeout(late);
            givers.set(host, Promise.resolve(undefined));
            resolve(undefined);
          });
      });
      return port === undefined ? undefined : { address: own.address, port };
    } catch {
      // This host does not serve, and the others get direct uploads.
      return undefined;
    }
  };

  const giverFor = async (host: string, sha256: string): Promise<(Giver & { host: string }) | undefined> => {
    for (const other of holders.get(sha256) ?? []) {
      if (other === host || isUseless(host, other, sha256)) continue;
      const giver = await givers.get(other);
      if (giver) return { ...giver, host: other };
    }
    return undefined;
  };

  /** Finds a peer that has the archive. Undefined means that the host gets an upload, which other hosts then wait for. */
  const find = async (host: string, sha256: string): Promise<(Giver & { host: string }) | undefined> => {
    const before = lastSource.get(host);
    if (before?.sha256 === sha256) fail(host, before.giver, sha256);
    if (await isFast(host)) return undefined;
    for (;;) {
      const giver = await giverFor(host, sha256);
      if (giver) return giver;
      const other = receiving.get(sha256);
      if (other === undefined || other.host === host || isUseless(host, other.host, sha256)) break;
      if (await other.isOver) continue;
      fail(host, other.host, sha256);
      // The first waiting host gets the upload instead.
      if (receiving.get(sha256) === other) over(sha256);
    }
    if (gone.has(host)) return undefined;
    if (!receiving.has(sha256)) receiving.set(sha256, transferTo(host));
    if (!givers.has(host)) givers.set(host, open(host));
    await givers.get(host);
    return undefined;
  };

  const over = (sha256: string): void => {
    receiving.get(sha256)?.end();
    receiving.delete(sha256);
  };

  return {
    async supply(host, { sha256, path }, { stdin, onSent }) {
      gone.delete(host);
      const beat = setInterval(() => stdin.write('wait\n'), HEARTBEAT_MS);
      const giver = await find(host, sha256).finally(() => clearInterval(beat));
      if (stdin.destroyed) return;
      if (giver) {
        lastSource.set(host, { sha256, giver: giver.host });
        return void stdin.write(`${giver.address} ${giver.port}\n`);
      }
      if (sent.has(`${host} ${sha256}`)) return void stdin.end();
      sent.add(`${host} ${sha256}`);
      stdin.write('here\n');
      for (const chunk of piecesOf(path)) {
        if (stdin.destroyed) return;
        if (!stdin.write(chunk)) await drained(stdin);
        const awaited = receiving.get(sha256);
        if (awaited?.host === host) awaited.moved();
        if (measuring?.host === host) measuring.count(chunk.length);
        onSent(chunk.length);
      }
    },
    arrived(host, { sha256, size }) {
      if (givers.has(host)) holders.set(sha256, (holders.get(sha256) ?? new Set()).add(host));
      if (receiving.get(sha256)?.host === host) over(sha256);
      return sent.has(`${host} ${sha256}`) ? 0 : size;
    },
    ended(host, { hasFailed }) {
      gone.add(host);
      for (const [sha256, other] of receiving) if (other.host === host) over(sha256);
      // Unless the host failed, it needed fewer bytes than the measurement takes, so the link counts as fast.
      if (measuring?.host === host) measuring.end(hasFailed ? undefined : false);
    },
    async close() {
      await Promise.all(givers.values());
      for (const session of sessions) session.end();
      const ended = Promise.all(sessions.map(({ done }) => done.catch(() => undefined)));
      await Promise.race([ended, delay(OPENING_MS, undefined, { ref: false })]);
    },
  };
}

function measurement(host: string, onEnd: Measurement['end']): Measurement {
  let settle!: () => void;
  const over = new Promise<void>((resolve) => (settle = resolve));
  let left = measured.bytes;
  let timer: NodeJS.Timeout | undefined;
  const end: Measurement['end'] = (isSlow) => {
    clearTimeout(timer);
    onEnd(isSlow);
    settle();
  };
  const count = (bytes: number): void => {
    timer ??= setTimeout(() => end(true), measured.ms);
    if ((left -= bytes) <= 0) end(false);
  };
  return { host, over, count, end };
}

interface Failures {
  fail: (host: string, giver: string, sha256: string) => void;
  isUseless: (host: string, giver: string, sha256: string) => boolean;
}

/**
 * Tracks failed downloads between hosts. A single archive may fail on a busy host, but behind a firewall every download from every peer
 * fails, and each attempt costs seconds.
 */
function failures(): Failures {
  const [archives, givers, takers] = [new Map<string, Set<string>>(), new Map<string, Set<string>>(), new Map<string, Set<string>>()];
  const add = (sets: typeof archives, key: string, one: string): unknown => sets.set(key, (sets.get(key) ?? new Set()).add(one));
  const sizeOf = (sets: typeof archives, key: string): number => sets.get(key)?.size ?? 0;
  return {
    fail(host, giver, sha256) {
      add(archives, `${host} ${giver}`, sha256);
      add(givers, host, giver);
      add(takers, giver, host);
    },
    isUseless: (host, giver, sha256) =>
      archives.get(`${host} ${giver}`)?.has(sha256) === true ||
      sizeOf(archives, `${host} ${giver}`) >= MOST_FAILURES ||
      Math.max(sizeOf(givers, host), sizeOf(takers, giver)) >= MOST_PEERS,
  };
}

function transferTo(host: string): Transfer {
  let settle!: (isOver: boolean) => void;
  const isOver = new Promise<boolean>((resolve) => (settle = resolve));
  const patience = setTimeout(() => settle(false), STALLED_TRANSFER_MS).unref();
  return {
    host,
    isOver,
    moved: () => void patience.refresh(),
    end() {
      clearTimeout(patience);
      settle(true);
    },
  };
}

/** Resolves when the stream drains or closes. */
function drained(stream: Writable): Promise<void> {
  return new Promise((resolve) => {
    const go = (): void => {
      stream.off('drain', go).off('close', go);
      resolve();
    };
    stream.on('drain', go).on('close', go);
  });
}
