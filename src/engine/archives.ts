import { createReadStream } from 'node:fs';

/** Bytes that are read and sent at once: so few that they are gone before the collector takes them for something that stays (see collectSent). */
const PIECE = 128 << 10;

/** The bytes of an archive, piece by piece. Hosts share the kernel's copy of it: one in this program costs more to collect than to read again. */
export const piecesOf = (path: string): AsyncIterable<Buffer> => createReadStream(path, { highWaterMark: PIECE });
