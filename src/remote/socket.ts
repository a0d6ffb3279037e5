import { connect, type Socket } from 'node:net';
import { patienceWithAddresses } from '../base/patience.ts';
import type { Target } from './target.ts';

/** A TCP connection to the target's SSH port. It emits `connect` or `error`. */
export function socketTo({ address, port, connectTimeoutMs }: Pick<Target, 'address' | 'port' | 'connectTimeoutMs'>): Socket {
  // Without noDelay every small command waits about 40 ms for the other side's delayed acknowledgement.
  return writingTogether(connect({ host: address, port, noDelay: true, keepAlive: true, ...patienceWithAddresses(connectTimeoutMs) }));
}

/**
 * Has what is written in one go leave together. ssh2 writes a packet in up to three parts, and a piece of an archive is four packets: each part would be a call
 * of the kernel here, a segment on the line, and a wake-up of sshd there. A subclass would not do, since `connect` puts the `write` of Socket back.
 */
function writingTogether(socket: Socket): Socket {
  const write = socket.write.bind(socket) as (...args: unknown[]) => boolean;
  socket.write = (...args: unknown[]) => {
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    return write(...args);
  };
  return socket;
}
