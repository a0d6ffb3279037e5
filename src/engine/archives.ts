import { readFile } from 'node:fs/promises';

/** Bytes that are sent at once: progress is told so often. */
const PIECE = 1 << 20;

/** By path: what is being sent, and to how many hosts. */
const readings = new Map<string, { bytes: Promise<Buffer>; readers: number }>();

/** The bytes of an archive, piece by piece. Hosts that are sent it at the same time share one reading. */
export async function* piecesOf(path: string): AsyncGenerator<Buffer> {
  const reading = readings.get(path) ?? { bytes: readFile(path), readers: 0 };
  readings.set(path, reading);
  reading.readers++;
  try {
    const bytes = await reading.bytes;
    for (let at = 0; at < bytes.length; at += PIECE) yield bytes.subarray(at, at + PIECE);
  } finally {
    if (--reading.readers === 0) readings.delete(path);
  }
}
