import { Duplex } from 'node:stream';

/**
 * A channel of a jump host as a socket. ssh2's own is closed only when the other side confirms it, which a jump host does not while it holds bytes for a host
 * that has gone dark: whatever runs over it would wait for ever.
 */
export function tunnel(channel: Duplex): Duplex {
  const socket = new Duplex({
    read: () => void channel.resume(),
    write: (chunk: Buffer, _, done) => void channel.write(chunk, done),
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
