import { quote } from '../../base/quote.ts';
import type { GlobalOptions } from '../commands/options.ts';

type Scope = Pick<GlobalOptions, 'file'> &
  Partial<Pick<GlobalOptions, 'limit' | 'skipPhase' | 'skipCheck' | 'skipUnreachable' | 'acceptOutage' | 'deleteData'>>;

/** A command that the user can paste, with the same cluster file and scope as this run. `words` are the words after `slipway`. */
export function nextCommand(
  words: readonly string[],
  { file, limit = [], skipPhase = [], skipCheck = [], skipUnreachable, acceptOutage, deleteData }: Scope,
): string {
  return [
    ...['slipway', ...words],
    ...(file === 'cluster.yaml' ? [] : ['-f', file]),
    ...limit.flatMap((host) => ['--limit', host]),
    ...skipPhase.flatMap((phase) => ['--skip-phase', phase]),
    ...skipCheck.flatMap((check) => ['--skip-check', check]),
    ...(skipUnreachable ? ['--skip-unreachable'] : []),
    ...(acceptOutage ? ['--accept-outage'] : []),
    ...(deleteData ? ['--delete-data'] : []),
  ]
    .map(quote)
    .join(' ');
}
