import { SlipwayError } from '../base/errors.ts';

/** `evidence`: what is wrong with it. */
export function damaged(path: string, evidence: string, cause?: unknown): SlipwayError {
  return new SlipwayError(`${path} is not a complete backup`, {
    code: 'BACKUP_DAMAGED',
    category: 'refused',
    where: { file: path },
    evidence,
    hint: 'Copy it again from where it was kept, or use an older one. Nothing was changed.',
    cause,
  });
}
