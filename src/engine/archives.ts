import { closeSync, openSync, readSync } from 'node:fs';

/** Bytes of a piece with memory of its own: so few that they are gone before the collector takes them for something that stays (see collectSent). */
const PIECE = 128 << 10;

/**
 * The bytes of an archive, piece by piece. Hosts share the kernel's copy of it: one in this program costs more to collect than to read again. To hand each
 * read to another thread and back would cost as much as the read itself.
 *
 * @param memory Where each piece is read to, over the one before; for who is done with a piece when he takes the next.
 */
export function* piecesOf(path: string, memory?: Buffer): Generator<Buffer> {
  const file = openSync(path, 'r');
  try {
    for (;;) {
      const piece = memory ?? Buffer.allocUnsafe(PIECE);
      const length = readSync(file, piece);
      if (length === 0) return;
      yield piece.subarray(0, length);
    }
  } finally {
    closeSync(file);
  }
}
