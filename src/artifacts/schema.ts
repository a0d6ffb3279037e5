import * as z from 'zod';
import type { Lock, LockedArtifact } from './types.ts';

/** A file or directory name that cannot be used for path traversal. */
export const plainName = z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]*$/, 'a plain name of letters, digits, dots, dashes and underscores');
export const sha256 = z.string().regex(/^[0-9a-f]{64}$/, 'a sha256 of 64 hexadecimal digits');

export const lockedArtifactSchema: z.ZodType<LockedArtifact> = z.strictObject({
  name: plainName,
  version: plainName,
  arch: z.enum(['amd64', 'arm64', 'all']),
  source: z.string().min(1),
  files: z.record(plainName, sha256).refine((files) => Object.keys(files).length > 0, 'at least one file'),
});

export const lockSchema: z.ZodType<Lock> = z.strictObject({ version: z.literal(1), artifacts: z.array(lockedArtifactSchema) });
