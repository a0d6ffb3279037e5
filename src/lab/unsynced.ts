import { programOf } from '../base/scripts.ts';

/**
 * Wraps a command so that it and its children skip waiting for disk syncs. A lab host loses no data when it is powered off, because its
 * writes are in this machine's page cache.
 */
export const unsynced = (command: readonly string[]): string[] => ['perl', '-e', programOf('lab/unsynced.pl'), '--', ...command];
