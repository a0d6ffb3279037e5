import { hash } from 'node:crypto';

/** Returns 64 hex digits. Strings are hashed as UTF-8. */
export const sha256Of = (bytes: string | Uint8Array): string => hash('sha256', bytes);
