import type { Client } from 'ssh2';

/** ssh2's internal protocol object. There is no public API for this. */
interface Protocol {
  _handlers: { GLOBAL_REQUEST(protocol: Protocol, name: string, wantsReply: boolean): void };
  requestFailure(): void;
}

/**
 * Rejects every global request from a server as unknown (RFC 4254, 4), which also answers its keepalives. ssh2 does the same with one
 * exception: when sshd announces its other host keys, ssh2 always requests and verifies a signature for each (OpenSSH PROTOCOL, 2.5).
 * Slipway does not learn keys that way.
 */
export function refuseGlobalRequests(client: Client): void {
  const { _handlers: handlers } = (client as Client & { _protocol: Protocol })._protocol;
  handlers.GLOBAL_REQUEST = (protocol, _name, wantsReply) => {
    if (wantsReply) protocol.requestFailure();
  };
}
