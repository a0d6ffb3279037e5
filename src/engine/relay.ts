import type { Writable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import type { Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import type { Runner, Session } from '../remote/runner.ts';
import type { Delivery } from './actions/artefact.ts';
import { piecesOf } from './archives.ts';
import { HEARING, HEARTBEAT_MS } from './heartbeat.ts';
import { GIVING, OPT } from './state.ts';

/** How a host gives others what it was sent. */
export interface GiverIdentity {
  /** Where the others reach it. */
  address: string;
  /** Networks of those whom its firewall is to let in meanwhile. */
  from: readonly string[];
  certificatePem: string;
  keyPem: string;
}

/** What a run needs for its hosts to pass archives on to each other. */
export interface Sharing {
  /** Whoever vouches for givers. */
  authorityPem: string;
  identity(host: string): Promise<GiverIdentity>;
  /** Whether the link from here is slower than those between hosts; default: it is measured. */
  isSlow?: boolean;
}

/** How long a host may take to begin giving, and to clean up after it. */
const OPENING_MS = 20_000;

/** How long hosts wait for another one that takes no more of the archive that it is sent: nobody may keep all others waiting. */
const PATIENCE_MS = 300_000;

/** How long a host waits for the next bytes of a giver, who may serve up to seven others first. */
const STALLED_SECONDS = 90;

/** Archives that a host could not take from another one, after which it does not ask him again. */
const MOST_FAILURES = 2;

/** Givers that have failed a host, after which it asks nobody; and hosts that a giver has failed, after which nobody asks him. */
const MOST_PEERS = 3;

/** A link is slow when it does not take so many bytes within so many milliseconds: buffers on the way swallow some of them. */
const measured = { bytes: 16 << 20, ms: 500 };

/** The functions by which a host takes an archive: the next bytes of its input, or what it is told by whom others vouch for. */
export const obtaining = (authorityPem: string | undefined): Shell =>
  authorityPem === undefined
    ? 's_obtain() { s_read "$3" >"$4"; }\ns_share() { :; }\n'
    : scriptOf('engine/obtain', { AUTHORITY: authorityPem, GIVING, STALLED: STALLED_SECONDS });

/** Gives archives until its input ends. Prints `giving PORT`. */
const givingScript = ({ certificatePem, keyPem, from }: GiverIdentity): Shell =>
  HEARING + scriptOf('engine/give', { CERTIFICATE: certificatePem, KEY: keyPem, FROM: from, GIVING, OPT });

/** Of the link from here, by what the first host is sent that wants something. */
interface Measurement {
  host: string;
  over: Promise<void>;
  count(bytes: number): void;
  /** Undefined: nothing has shown, and the next host is measured by. */
  end(isSlow: boolean | undefined): void;
}

interface Giver {
  address: string;
  port: string;
}

interface Transfer {
  host: string;
  /** False: it has stood still for too long. */
  isOver: Promise<boolean>;
  moved(): void;
  end(): void;
}

interface Conversation {
  stdin: Writable;
  /** Is told of each piece. */
  onSent(bytes: number): void;
}

export interface Relay {
  /** Answers a host that wants an archive: with its bytes, or with a host that has it. Resolves when all of it was written. */
  supply(host: string, delivery: Delivery & { path: string }, conversation: Conversation): Promise<void>;
  /** The host has an archive that it wanted, and its digest is right. Returns how many bytes of it were given by others. */
  arrived(host: string, delivery: Pick<Delivery, 'sha256' | 'size'>): number;
  /** The host takes nothing more for now. */
  ended(host: string, how: { hasFailed: boolean }): void;
  /** Nobody gives any more, and nothing of it is left. */
  close(): Promise<void>;
}

/**
 * Brings archives to many hosts over a link that is slower than the ways between them: each goes over it once. Whoever was sent one gives it to the others, who
 * wait for that; who cannot reach him is sent it too. Where the link is fast, everybody is.
 */
export function createRelay({ identity, isSlow: known }: Sharing, runner: (host: string) => Promise<Runner>): Relay {
  let isSlow = known;
  const givers = new Map<string, Promise<Giver | undefined>>();
  const sessions: Session[] = [];
  /** By digest: hosts that have it and give. */
  const holders = new Map<string, Set<string>>();
  /** By digest: the host that is being sent it. */
  const receiving = new Map<string, Transfer>();
  /** What a host was told last: when it asks for the same again, that was no good. */
  const told = new Map<string, { sha256: string; giver: string }>();
  const { fail, isUseless } = failures();
  /** What was sent to whom: nobody is sent the same twice. */
  const sent = new Set<string>();
  /** Hosts whose script has ended since they last asked: nobody is to wait for one of them. */
  const gone = new Set<string>();
  let measuring: Measurement | undefined;

  const isFast = async (host: string): Promise<boolean> => {
    while (isSlow === undefined && !gone.has(host)) {
      measuring ??= measurement(host, (verdict) => {
        isSlow = verdict;
        measuring = undefined;
      });
      // It would wait for itself.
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
      // Then it gives nothing, and the others are sent everything.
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

  /** Who has it; undefined: the host is to be sent it, and noted as whom the others wait for. */
  const find = async (host: string, sha256: string): Promise<(Giver & { host: string }) | undefined> => {
    const before = told.get(host);
    if (before?.sha256 === sha256) fail(host, before.giver, sha256);
    if (await isFast(host)) return undefined;
    for (;;) {
      const giver = await giverFor(host, sha256);
      if (giver) return giver;
      const other = receiving.get(sha256);
      if (other === undefined || other.host === host || isUseless(host, other.host, sha256)) break;
      if (await other.isOver) continue;
      fail(host, other.host, sha256);
      // The first of those who waited is sent it in his place.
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
        told.set(host, { sha256, giver: giver.host });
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
      // Unless it failed, all that it wanted was less than what tells a fast link.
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

/** Who was of no use to whom. One archive may fail on a busy host; behind a firewall all do, with every giver, and each attempt costs seconds. */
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
  const patience = setTimeout(() => settle(false), PATIENCE_MS).unref();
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

/** Until it takes more, or nobody reads it any longer. */
function drained(stream: Writable): Promise<void> {
  return new Promise((resolve) => {
    const go = (): void => {
      stream.off('drain', go).off('close', go);
      resolve();
    };
    stream.on('drain', go).on('close', go);
  });
}
