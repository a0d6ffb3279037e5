import { closeSync, openSync, readSync } from 'node:fs';

/**
 * The contents of a file, or undefined if it is larger than `limit` bytes. Never reads more than that: a pipe has no size to check first.
 */
export function readLimited(path: string, limit: number): Buffer | undefined {
  const buffer = Buffer.allocUnsafe(limit + 1);
  const descriptor = openSync(path, 'r');
  try {
    let length = 0;
    while (length <= limit) {
      const read = readSync(descriptor, buffer, length, buffer.length - length, null);
      if (read === 0) return buffer.subarray(0, length);
      length += read;
    }
    return undefined;
  } finally {
    closeSync(descriptor);
  }
}
