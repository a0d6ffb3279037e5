import { relative } from 'node:path';
import type { OpenCluster } from '../../verbs/open/cluster.ts';
import { nextCommand } from './next-command.ts';

/** What exists only on this machine after an installation or a recovery. */
export function keepSafeText({ file, state }: Pick<OpenCluster, 'file' | 'state'>): string {
  return [
    'Keep safe:',
    `  ${relative('', state.directory)}/ has the CA keys. Keep it private, and store an encrypted copy on another machine: ${nextCommand(['backup'], { file })}`,
    `  ${file} and cluster.lock describe the cluster, and belong in version control.`,
  ].join('\n');
}
