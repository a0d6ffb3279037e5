import { Duplex } from 'node:stream';

/**
 * Wraps a jump host's channel as a socket. ssh2's channel closes only when the other side confirms, which a jump host does not do while it
 * holds data for an unresponsive host, so the connection over it would hang forever.
 *
 * All hosts behind a jump host share the connection to it (`line`), and ssh2 would queue 2 MiB there for each. On a slow link that would
 * delay the others' keepalives and heartbeats for minutes, so each write waits until `line` has drained.
 */
export function tunnel(channel: Duplex, line: Duplex): Duplex {
  line.setMaxListeners(0);
  const socket = new Duplex({
    read: () => void channel.resume(),
    write(chunk: Buffer, _, done) {
      channel.write(chunk, (error) => (!error && line.writableNeedDrain ? line.once('drain', done) : done(error)));
    },
    final(done) {
      channel.end();
      done();
    },
    destroy(error, done) {
      channel.resume().destroy();
      done(error);
    },
  });
  channel.on('data', (chunk: Buffer) => void (socket.destroyed || socket.push(chunk) || channel.pause()));
  channel.on('error', (error) => socket.destroy(error));
  channel.once('end', () => socket.push(null));
  socket.once('end', () => socket.destroy());
  return socket;
}
