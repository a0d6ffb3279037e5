import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Bytes that are sent between two collections. With their copies in packets they stay below the 8 MiB of growth after which V8 may begin a full one. */
const INTERVAL = 3 << 20;

let uncollected = 0;
let collect: typeof gc;

/**
 * To be told of all bytes that are sent. ssh2 copies them into a new buffer for each packet. Buffers lie outside of V8's heap and never fill its young
 * generation, so that they are freed by full collections alone, each of which walks the whole plan: with many hosts that is most of what sending costs.
 * A collection of the young generation frees them without a look at anything else (https://v8.dev/blog/trash-talk).
 */
export function collectSent(bytes: number): void {
  uncollected += bytes;
  if (uncollected < INTERVAL) return;
  uncollected = 0;
  collect ??= collector();
  collect?.({ type: 'minor' });
}

/** V8 gives it to contexts that are made while its flag is set. The flag must not stay: the program's bytecode is for the flags without it. */
function collector(): typeof gc {
  setFlagsFromString('--expose-gc');
  const found = runInNewContext('globalThis.gc') as typeof gc;
  setFlagsFromString('--no-expose-gc');
  return found;
}
