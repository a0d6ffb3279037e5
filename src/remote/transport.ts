import { Socket } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { NodeSSH } from 'node-ssh';
import { isSlipwayError, messageOf, type SlipwayError } from '../base/errors.ts';
import { onAbort } from './abort.ts';
import { usualAlgorithms } from './algorithms.ts';
import type { Asker } from './asker.ts';
import { authentication } from './authentication.ts';
import { aborted, connectionLost, passwordExpired, remoteError } from './errors.ts';
import { refuseGlobalRequests } from './global-requests.ts';
import { handshakeError, isClosed } from './handshake-error.ts';
import { askCertificate } from './host-certificate.ts';
import { hostKeyCheck } from './host-key.ts';
import { awaitedVerdict, verdictOf } from './password-trials.ts';
import { socketTo } from './socket.ts';
import type { Target } from './target.ts';
import { tunnel } from './tunnel.ts';

/** A command's streams: reading gives its standard output, writing its standard input. Emits `exit` and `close`. */
export interface Channel extends Duplex {
  readonly stderr: Readable;
  close(): void;
}

/** An authenticated connection to one host. */
export interface Link {
  readonly target: Target;
  /** Why the connection is gone; undefined while it stands. */
  lost(): SlipwayError | undefined;
  /** Runs a command; `attach` is called with its channel before anything of it can be missed. */
  exec<T>(command: string, attach: (channel: Channel) => T): Promise<T>;
  /** A stream to another address, as the host sees it: how a jump host is used. */
  forward(address: string, port: number): Promise<Duplex>;
  onLost(listener: (error: SlipwayError) => void): void;
  close(): Promise<void>;
}

export interface DialOptions {
  asker: Asker;
  /** The jump host to go through. */
  via?: Link | undefined;
  signal?: AbortSignal | undefined;
  warn: (message: string) => void;
  keepalive: { intervalMs: number; count: number };
}

/** Pauses before another attempt, in ms. */
const pauses = [300, 1_000];

/** How far an attempt has come. */
interface Progress {
  handshaken: boolean;
  /** What may still wait for a person: the question for a secret, or the check of the host key until that is recorded. */
  pending: Set<Promise<unknown>>;
}

/**
 * Connects and authenticates: the host key first, credentials only after it is verified. Tries again where that can help: sshd drops some
 * connections at random while many log in (MaxStartups), and gives up on a person who takes long to answer (LoginGraceTime).
 */
export async function dial(target: Target, options: DialOptions): Promise<Link> {
  for (let attempt = 0; ; attempt++) {
    let questions = 0;
    const progress: Progress = { handshaken: false, pending: new Set() };
    const asker: Asker = {
      secret: (question, verdict) => (questions++, noted(progress, options.asker.secret(question, verdict))),
      hostKey: (question) => (questions++, options.asker.hostKey(question)),
      waitFor: options.asker.waitFor,
    };
    try {
      return await dialOnce(target, { ...options, asker }, progress);
    } catch (error) {
      const pause = pauses[attempt];
      const answeredLate = progress.pending.size > 0 || (questions > 0 && attempt === 0);
      if (pause === undefined || !isClosed(error) || (progress.handshaken && !answeredLate)) throw error;
      // Another connection would expire over the same question, and sshd shuts out an address that lets several expire (PerSourcePenalties).
      await answered(progress, options.signal);
      await delay(pause * (0.5 + Math.random()), undefined, { signal: options.signal }).catch(() => {});
    }
  }
}

function noted<T>({ pending }: Progress, work: Promise<T>): Promise<T> {
  pending.add(work);
  return work.finally(() => pending.delete(work));
}

/** Resolves when nothing is pending or the signal fires; rejects with what was refused meanwhile. */
async function answered({ pending }: Progress, signal: AbortSignal | undefined): Promise<void> {
  let forget!: () => void;
  const interrupted = new Promise<void>((resolve) => (forget = onAbort(signal, resolve)));
  await Promise.race([Promise.all(pending), interrupted]).finally(forget);
}

async function dialOnce(target: Target, options: DialOptions, progress: Progress): Promise<Link> {
  let fail!: (error: SlipwayError) => void;
  const failed = new Promise<never>((_, reject) => (fail = reject));
  failed.catch(() => {});
  const limit = stopwatch(target.connectTimeoutMs, () =>
    fail(
      remoteError(target.name, 'REMOTE_UNREACHABLE', {
        message: `${where(target)} did not answer within ${target.connectTimeoutMs / 1000} s`,
        hint: 'Check the address, that the host is up, and that no firewall drops packets to its SSH port.',
      }),
    ),
  );
  const forget = onAbort(options.signal, () => fail(aborted(target.name)));
  // A person may take longer to answer than a host: the time of questions does not count.
  const asker: Asker = {
    secret: (question, verdict) => limit.outside(() => options.asker.secret(question, verdict)),
    hostKey: (question) => limit.outside(() => options.asker.hostKey(question)),
    waitFor: (task) => limit.outside(() => options.asker.waitFor(task)),
  };
  const password = awaitedVerdict();
  let socket: Duplex | undefined;
  try {
    const open = async (): Promise<Duplex> => {
      socket = options.via === undefined ? socketTo(target) : await forwarded(target, options.via, failed);
      if (socket instanceof Socket) await Promise.race([connected(target, socket), failed]);
      return socket;
    };
    const certificate = async (): Promise<Buffer | undefined> => {
      const stream = await open();
      const asking = askCertificate(stream).catch((error: unknown) => {
        throw handshakeError(target, error);
      });
      return Promise.race([asking, failed]).finally(() => stream.destroy());
    };
    const hostKey = await hostKeyCheck(target, { confirm: asker.hostKey, warn: options.warn, certificate });
    const auth = await Promise.race([authentication(target, { asker, warn: options.warn, signal: options.signal }, password), failed]);
    const sock = await open();
    const ssh = new NodeSSH();
    let verifiedKey: Buffer | undefined;
    const connecting = ssh.connect({
      host: target.address,
      port: target.port,
      username: target.user,
      sock,
      readyTimeout: 0, // ours counts
      keepaliveInterval: options.keepalive.intervalMs,
      keepaliveCountMax: Infinity, // ours counts: see whenSilent
      algorithms: { ...usualAlgorithms, ...target.algorithms, serverHostKey: hostKey.algorithms } as never,
      hostVerifier: (key: Buffer, verified: (ok: boolean) => void) => {
        // Keys are exchanged anew from time to time, and the server shows its key again.
        if (verifiedKey?.equals(key) === true) return verified(true);
        // A refusal ends the connection from here: ssh2 throws when it is told of one after the server has hung up.
        noted(progress, hostKey.check(key)).then(
          () => {
            verifiedKey = Buffer.from(key);
            verified(true);
          },
          (error: SlipwayError) => {
            fail(error);
            sock.destroy();
          },
        );
      },
      authHandler: auth.next as never,
    });
    const client = ssh.connection!;
    // node-ssh takes its error listener away once connected; then a reset would end the whole program.
    client.on('error', () => {});
    client.once('handshake', () => {
      progress.handshaken = true;
      auth.listen(client);
      refuseGlobalRequests(client);
    });
    client.on('change password', () => fail(passwordExpired(target)));
    const loggedIn = Promise.race([connecting, auth.givenUp]).catch((error: unknown) => {
      throw auth.failure() ?? (isSlipwayError(error) ? error : handshakeError(target, error, auth));
    });
    await Promise.race([failed, loggedIn]);
    password.tell('accepted');
    return link(target, ssh, { ...options, socket: sock });
  } catch (error) {
    password.tell(verdictOf(error));
    socket?.on('error', () => {});
    socket?.destroy();
    throw error;
  } finally {
    limit.stop();
    forget();
  }
}

function where(target: Target): string {
  return `${target.name} (${target.address} port ${target.port})`;
}

function connected(target: Target, socket: Socket): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once('connect', resolve);
    socket.once('error', (error) => reject(handshakeError(target, error)));
  });
}

async function forwarded(target: Target, via: Link, failed: Promise<never>): Promise<Duplex> {
  const opening = via.forward(target.address, target.port);
  try {
    return await Promise.race([opening, failed]);
  } catch (error) {
    opening.then((late) => late.destroy()).catch(() => {});
    throw error;
  }
}

function link(target: Target, ssh: NodeSSH, { socket, via, keepalive }: DialOptions & { socket: Duplex }): Link {
  const client = ssh.connection!;
  const listeners: ((error: SlipwayError) => void)[] = [];
  let gone: SlipwayError | undefined;
  const lose = (cause?: unknown): void => {
    if (gone !== undefined) return;
    gone = connectionLost(target.name, cause);
    socket.destroy();
    for (const listener of listeners) listener(gone);
  };
  client.on('error', lose);
  client.on('close', () => lose());
  client.on('end', () => lose());
  via?.onLost(lose);
  whenSilent(socket, keepalive, () => lose(new Error('Keepalive timeout')));

  return {
    target,
    lost: () => gone,
    exec: (command, attach) =>
      new Promise((resolve, reject) => {
        if (gone !== undefined) return reject(gone);
        try {
          // Not execCommand: it decodes chunk by chunk, which breaks characters, and keeps all output in memory.
          client.exec(command, (error, channel) => {
            if (error !== undefined) return reject(gone ?? error);
            resolve(attach(channel));
          });
        } catch (error) {
          // "Not connected": the other side has hung up, and ssh2 has not told yet.
          lose(error);
          reject(connectionLost(target.name, error));
        }
      }),
    forward: async (address, port) => {
      try {
        return tunnel(await ssh.forwardOut('127.0.0.1', 0, address, port), socket);
      } catch (error) {
        if (gone !== undefined) throw gone;
        throw remoteError(target.name, 'REMOTE_UNREACHABLE', {
          message: `${target.name} cannot reach ${address} port ${port}: ${messageOf(error)}`,
          cause: error,
          hint: 'The jump host must reach the address, and its sshd must allow AllowTcpForwarding.',
        });
      }
    },
    onLost: (listener) => (gone === undefined ? void listeners.push(listener) : listener(gone)),
    close: () =>
      new Promise((resolve) => {
        if (gone !== undefined) return resolve();
        listeners.length = 0;
        gone = connectionLost(target.name, new Error('closed'));
        // A peer that has vanished never confirms the end.
        const giveUp = setTimeout(() => socket.destroy(), 1_000);
        client.once('close', () => {
          clearTimeout(giveUp);
          resolve();
        });
        ssh.dispose();
      }),
  };
}

/**
 * Calls back when nothing has come for more than `count` intervals. Every byte counts, as for OpenSSH's ServerAliveCountMax. ssh2 counts the answers to its
 * keepalives alone, which on a slow link wait for minutes behind the archive that the host is taking.
 */
function whenSilent(socket: Duplex, { intervalMs, count }: DialOptions['keepalive'], silent: () => void): void {
  let intervals = 0;
  const timer = setInterval(() => ++intervals > count && silent(), intervalMs).unref();
  socket.on('data', () => {
    intervals = 0;
    timer.refresh();
  });
  socket.once('close', () => clearInterval(timer));
}

interface Stopwatch {
  outside<T>(task: () => Promise<T>): Promise<T>;
  stop(): void;
}

/** A time limit that stands still while a task runs that is not to be counted. */
function stopwatch(limitMs: number, onElapsed: () => void): Stopwatch {
  let remaining = limitMs;
  let since = performance.now();
  let timer = setTimeout(onElapsed, remaining);
  let outside = 0;
  let stopped = false;
  return {
    async outside(task) {
      if (outside++ === 0) {
        clearTimeout(timer);
        remaining -= performance.now() - since;
      }
      try {
        return await task();
      } finally {
        if (--outside === 0 && !stopped) {
          since = performance.now();
          timer = setTimeout(onElapsed, Math.max(remaining, 1_000));
        }
      }
    },
    stop() {
      stopped = true;
      clearTimeout(timer);
    },
  };
}
