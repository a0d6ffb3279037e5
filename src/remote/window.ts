/** Milliseconds within which a host that is near starts a command, which takes two round trips. What is left of its window then lasts for 1 Gbit/s. */
const NEAR_MS = 16;

/** More than half: a server may wait until that is used before it opens its window again. */
const USED = 9 / 16;

/** What ssh2 keeps of a channel's window (RFC 4254, 5.2): the bytes that may still be sent. It adds to them what the other side has passed on. */
export interface Outgoing {
  window: number;
}

/**
 * For the channels of one connection: keeps fewer bytes under way to a host that is near. sshd takes its whole window of 2 MiB ahead of a script that is
 * busy, and makes room for that 32 KiB at a time, each time by a copy of all to new memory (OpenSSH 9.2, sshbuf_allocate). That is a third of its work for
 * the archives of a node, and holds up the first of them.
 *
 * @returns What is to be called when a command has begun, with the milliseconds that this took.
 */
export function narrowingWindows(): (outgoing: Outgoing, ms: number) => void {
  let isNear = false;
  return (outgoing, ms) => {
    // One quick answer tells of the line; a slow one may be of a busy host.
    isNear ||= ms <= NEAR_MS;
    if (isNear) outgoing.window = Math.ceil(outgoing.window * USED);
  };
}
