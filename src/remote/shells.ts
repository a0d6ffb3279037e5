import { setTimeout as delay } from 'node:timers/promises';
import { messageOf, type SlipwayError } from '../base/errors.ts';
import { connectionLost, remoteError } from './errors.ts';
import type { RunnerStats } from './runner.ts';
import { commandLine, greetingCommandLine, newMarker } from './script.ts';
import { remoteShell, type RemoteShell } from './shell.ts';
import { createSlots } from './slots.ts';
import type { Rights } from './sudo.ts';
import type { Link } from './transport.ts';

/** sshd allows 10 sessions per connection (MaxSessions). One is the spare shell, and some are kept for terminating aborted scripts. */
const maxScripts = 6;

/** Milliseconds to wait for a free session: sshd still counts a session briefly after the client sees it close. */
const freeingMs = 2_000;
const pollMs = 50;

export interface TakenShell {
  shell: RemoteShell;
  /** It was the spare shell, opened in advance. If the host has closed it since, the caller can take another. */
  reserve: boolean;
}

/** The shells of one connection. */
export interface Shells {
  /** A shell for one script; waits while too many are in use. Rejects with REMOTE_CONNECTION_LOST, REMOTE_SESSION_REFUSED. */
  take(rights: Rights): Promise<TakenShell>;
  /**
   * A shell for the rest of the run. `another` rejects (REMOTE_SESSION_REFUSED) when the server allows no second session, because no script
   * could then run.
   */
  takeLasting(rights: Rights): Promise<{ shell: RemoteShell; another: Promise<void> }>;
  /** Opens a shell immediately, regardless of the limit. */
  extra(rights: Rights): Promise<RemoteShell>;
  /** Runs the command that needs no input beyond a password. */
  greeting(rights: Rights): Promise<RemoteShell>;
  /** Opens a shell with these rights, and from now on keeps one such shell as a spare. */
  keepReserve(rights: Rights): Promise<RemoteShell>;
}

/**
 * A login shell can be slow (a long ~/.bashrc, PAM, sudo querying a directory service), and opening a channel costs two round trips. One
 * spare shell is therefore always kept open, so that a script costs one round trip.
 */
export function createShells(link: Link, stats: RunnerStats): Shells {
  const host = link.target.name;
  const slots = createSlots(maxScripts);
  /** How many of the shells in use are long-lived, so that waiting will not free them. */
  let lasting = 0;
  let reserve: Promise<RemoteShell | undefined> | undefined;
  /** The rights of the spare shell; undefined when no spare is kept. */
  let reserveFor: Rights | undefined;

  const lost = (): SlipwayError => (link.lost() === undefined ? sessionClosed(host) : connectionLost(host));
  const attach = async (command: (marker: string) => string, rights: Rights): Promise<RemoteShell> => {
    const marker = newMarker();
    return link.exec(command(marker), (channel) => remoteShell(channel, { host, marker, password: rights.password, stats, lost }));
  };
  /** For shells that must open: converts any failure to a SlipwayError. */
  const certain = async (opening: Promise<RemoteShell>): Promise<RemoteShell> => {
    try {
      return await opening;
    } catch (error) {
      throw link.lost() ?? sessionRefused(host, error);
    }
  };
  const fresh = (rights: Rights): Promise<RemoteShell> => attach((marker) => commandLine(rights.become, marker), rights);

  const hold = (opening: Promise<RemoteShell | undefined>): void => {
    reserve = opening;
    void opening.then((shell) => {
      const forget = (): void => {
        if (reserve === opening) reserve = undefined;
      };
      shell?.outcome.then(forget, forget);
    });
  };

  /** Returns the spare shell, which may still be opening, and opens the next one. */
  const fromReserve = async (rights: Rights): Promise<RemoteShell | undefined> => {
    if (rights !== reserveFor) return undefined;
    const waiting = reserve;
    hold(
      fresh(rights).catch(() => {
        // The server allows no more sessions, or is gone.
        reserveFor = reserve = undefined;
        return undefined;
      }),
    );
    return waiting;
  };

  /** Closes the spare shell, which may hold the only session that the server allows. Returns whether there was one. */
  const giveUpReserve = async (): Promise<boolean> => {
    const shell = await reserve;
    reserveFor = reserve = undefined;
    shell?.abandon();
    await shell?.outcome.catch(() => {});
    return shell !== undefined;
  };

  const take = async (rights: Rights): Promise<TakenShell> => {
    // Count pauses instead of elapsed time, because the wait for a slot between attempts can be long.
    let pausedMs = 0;
    for (;;) {
      const release = await slots.take();
      try {
        const waiting = await fromReserve(rights);
        const shell = waiting ?? (await fresh(rights));
        shell.outcome.then(release, release);
        return { shell, reserve: waiting !== undefined };
      } catch (error) {
        const others = slots.inUse() - 1;
        release();
        const gone = link.lost();
        if (gone !== undefined) throw gone;
        if (others > lasting) {
          slots.limitTo(others);
          pausedMs = 0;
        } else if (!(await giveUpReserve())) {
          if (pausedMs >= freeingMs) throw others > 0 ? tooFewSessions(host, others) : sessionRefused(host, error);
          await delay(pollMs);
          pausedMs += pollMs;
        }
      }
    }
  };

  /** Whether the next script will get a shell: there is a spare, a short-lived one is in use, or a new one can be opened. */
  const hasAnother = async (rights: Rights): Promise<boolean> => {
    for (const deadline = performance.now() + freeingMs; ; await delay(pollMs)) {
      if ((await reserve) !== undefined || slots.inUse() > lasting) return true;
      const shell = await fresh(rights).catch(() => undefined);
      if (shell !== undefined) {
        reserveFor = rights;
        hold(Promise.resolve(shell));
        return true;
      }
      if (link.lost() !== undefined || performance.now() > deadline) return false;
    }
  };

  return {
    take,
    async takeLasting(rights) {
      const { shell } = await take(rights);
      lasting++;
      const back = (): void => void lasting--;
      shell.outcome.then(back, back);
      const another = hasAnother(rights).then((has) => {
        if (!has) throw link.lost() ?? tooFewSessions(host, slots.inUse());
        // A temporary refusal may have lowered the limit to the number of long-lived shells.
        slots.allow(lasting + 1);
      });
      return { shell, another };
    },
    extra: fresh,
    async greeting(rights) {
      const shell = await certain(attach((marker) => greetingCommandLine(rights.become, marker), rights));
      shell.sendNothing();
      return shell;
    },
    async keepReserve(rights) {
      const shell = await certain(fresh(rights));
      reserveFor = rights;
      hold(Promise.resolve(shell));
      return shell;
    },
  };
}

/** Only data to or from the script keeps its session open. Keepalives do not, and the script's input has ended by then. */
function sessionClosed(host: string): SlipwayError {
  return remoteError(host, 'REMOTE_CONNECTION_LOST', {
    message: `sshd on ${host} closed a session before its script had ended`,
    hint: 'ChannelTimeout of sshd does that to a script that prints nothing for a while: see "sshd -T | grep -i channeltimeout" on the host, raise it to an hour or take it out, and reload sshd. Then run the same command again: it checks the host first.',
  });
}

function tooFewSessions(host: string, allowed: number): SlipwayError {
  return remoteError(host, 'REMOTE_SESSION_REFUSED', {
    message: `${host} allows ${allowed} ${allowed === 1 ? 'session' : 'sessions'} on a connection, and one more is needed`,
    hint: `Set MaxSessions to at least ${allowed + 1} in /etc/ssh/sshd_config on the host (10 is its default) and reload sshd.`,
  });
}

function sessionRefused(host: string, cause: unknown): SlipwayError {
  return remoteError(host, 'REMOTE_SESSION_REFUSED', {
    message: `${host} refused to open a session: ${messageOf(cause)}`,
    cause,
    hint: 'Check MaxSessions, ForceCommand and the limits (ulimit, PAM) of the user on the host.',
  });
}
