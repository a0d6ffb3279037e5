import { closeSync, openSync, readSync } from 'node:fs';

/** Size of a newly allocated chunk: small enough to be freed before the garbage collector promotes it to the old generation. */
const PIECE = 128 << 10;

/**
 * Reads an archive in chunks. Each host's upload reads it from the page cache again, which costs less than garbage-collecting a copy in
 * this process. Reads are synchronous, because the thread pool would cost as much as the read itself.
 *
 * @param memory A buffer to reuse for every chunk, for callers that are done with one chunk before they take the next.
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
