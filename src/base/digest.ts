import { hash } from 'node:crypto';

/** 64 hex digits; a text counts as UTF-8. */
export const sha256Of = (bytes: string | Uint8Array): string => hash('sha256', bytes);
