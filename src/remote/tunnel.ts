import { Duplex } from 'node:stream';

/**
 * A channel of a jump host as a socket. ssh2's own is closed only when the other side confirms it, which a jump host does not while it holds bytes for a host
 * that has gone dark: whatever runs over it would wait for ever.
 *
 * All hosts behind a jump host share the `line` to it, and ssh2 would queue 2 MiB there for each: on a slow one the keepalives and heartbeats of the others
 * would wait for minutes. So a host's next packet waits until the line has taken what is before it.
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
