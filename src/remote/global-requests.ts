import type { Client } from 'ssh2';

/** What ssh2 has under a client; it has no public way to do this. */
interface Protocol {
  _handlers: { GLOBAL_REQUEST(protocol: Protocol, name: string, wantsReply: boolean): void };
  requestFailure(): void;
}

/**
 * Treats every global request of a server as one that is not known (RFC 4254, 4), which is also the answer to its keepalives. ssh2 does so with all but one:
 * when sshd tells of its other host keys, it has it sign with each and verifies that (PROTOCOL of OpenSSH, 2.5), whoever wants to know. We learn no keys that way.
 */
export function refuseGlobalRequests(client: Client): void {
  const { _handlers: handlers } = (client as Client & { _protocol: Protocol })._protocol;
  handlers.GLOBAL_REQUEST = (protocol, _name, wantsReply) => {
    if (wantsReply) protocol.requestFailure();
  };
}
