import { bug } from '../base/errors.ts';

/** Offsets and lengths of the numeric fields in a ustar header (POSIX.1, "pax Interchange Format"). */
const NUMBERS = { mode: [100, 8], uid: [108, 8], gid: [116, 8], size: [124, 12], mtime: [136, 12] } as const;
const CHECKSUM = [148, 156] as const;
const DEVICE_NUMBERS = [329, 345] as const;
const TYPE = 156;
const PAX_HEADER = 'x'.charCodeAt(0);

/**
 * Rewrites the numbers in a header from tar-stream the way stored archives have them: `0000644\0` instead of `000644 \0`, and no device
 * numbers. Both notations are valid, but the digests of images in existing lock files and the byte-for-byte check of bundles depend on this
 * one.
 */
export function inStoredNotation(header: Uint8Array, name: string): Buffer {
  const block = Buffer.from(header);
  for (const [offset, length] of Object.values(NUMBERS)) {
    const value = Number.parseInt(block.toString('latin1', offset, offset + length), 8);
    // A name that needs a pax header would move all later entries, and a size of 8 GiB or more is not octal.
    if (block[TYPE] === PAX_HEADER || Number.isNaN(value)) throw bug(`${name} does not fit into a tar header`);
    block.write(`${octal(value, length - 1)}\0`, offset);
  }
  block.fill(0, ...DEVICE_NUMBERS).fill(' ', ...CHECKSUM);
  const sum = block.reduce((total, byte) => total + byte, 0);
  block.write(octal(sum, 6), CHECKSUM[0]);
  return block;
}

const octal = (value: number, digits: number): string => value.toString(8).padStart(digits, '0');
