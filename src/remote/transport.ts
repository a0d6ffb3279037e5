import { Socket } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { NodeSSH } from 'node-ssh';
import { isSlipwayError, messageOf, type SlipwayError } from '../base/errors.ts';
import { onAbort } from './abort.ts';
import { defaultAlgorithms } from './algorithms.ts';
import type { Asker } from './asker.ts';
import { authentication } from './authentication.ts';
import { aborted, connectionLost, passwordExpired, remoteError } from './errors.ts';
import { refuseGlobalRequests } from './global-requests.ts';
import { handshakeError, isClosed } from './handshake-error.ts';
import { fetchHostCertificate } from './host-certificate.ts';
import { hostKeyCheck } from './host-key.ts';
import { awaitedVerdict, verdictOf } from './password-attempts.ts';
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
  /** Why the connection was lost; undefined while it is open. */
  lost(): SlipwayError | undefined;
  /** Runs a command. `attach` is called with its channel before any of its events can be missed. */
  exec<T>(command: string, attach: (channel: Channel) => T): Promise<T>;
  /** Opens a stream from this host to another address, for use as a jump host. */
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

/** The progress of a connection attempt. */
interface Progress {
  handshaken: boolean;
  /** Work that may still be waiting for the user: a prompt for a secret, or the host key check until the key is recorded. */
  pending: Set<Promise<unknown>>;
}

/**
 * Connects and authenticates, sending credentials only after the host key is verified. Retries where that can help: sshd randomly drops
 * connections during many concurrent logins (MaxStartups), and disconnects when the user is slow to answer (LoginGraceTime).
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
      // Wait for the answer first: a new connection would time out on the same prompt, and sshd blocks an address after several such
      // timeouts (PerSourcePenalties).
      await answered(progress, options.signal);
      await delay(pause * (0.5 + Math.random()), undefined, { signal: options.signal }).catch(() => {});
    }
  }
}

function noted<T>({ pending }: Progress, work: Promise<T>): Promise<T> {
  pending.add(work);
  return work.finally(() => pending.delete(work));
}

/** Resolves when nothing is pending or the signal fires. Rejects if pending work fails. */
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
  // Time spent waiting for the user does not count towards the connect timeout.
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
      const asking = fetchHostCertificate(stream).catch((error: unknown) => {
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
      readyTimeout: 0, // `limit` enforces the timeout
      keepaliveInterval: options.keepalive.intervalMs,
      keepaliveCountMax: Infinity, // whenSilent detects a dead connection
      algorithms: { ...defaultAlgorithms, ...target.algorithms, serverHostKey: hostKey.algorithms } as never,
      hostVerifier: (key: Buffer, verified: (ok: boolean) => void) => {
        // The server presents its key again at every periodic rekey.
        if (verifiedKey?.equals(key) === true) return verified(true);
        // On refusal, destroy the socket here: ssh2 throws if it is given a refusal after the server has disconnected.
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
    // node-ssh removes its error listener once connected, so a connection reset would crash the process.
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
          // "Not connected": the server has disconnected, and ssh2 has not reported it yet.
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
 * Calls `silent` when no data has arrived for more than `count` intervals. Any byte counts, as with OpenSSH's ServerAliveCountMax. ssh2
 * counts only keepalive replies, which on a slow link can be delayed for minutes by an archive upload.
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

/** A timeout that is paused while a task passed to `outside` runs. */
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
