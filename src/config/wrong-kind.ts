import { FILE_KINDS, fileKind, type FileKind } from './file-kind.ts';
import { problemsError } from './problem.ts';

const HOST_LISTS: readonly FileKind[] = ['k0sctl', 'sshConfig', 'yamlInventory', 'iniInventory', 'hostList'];

const HINTS: Readonly<Partial<Record<FileKind, string>>> = {
  manifest: 'List it in spec.addons.manifests of the cluster file.',
  plan: 'Pass it as an argument: slipway apply FILE.',
  encrypted: 'slipway restore FILE restores a backup.',
};

/** Throws CLUSTER_FILE_INVALID (usage) for a file of another kind. The error names no line, so that no line of a key is printed. */
export function refuseWrongKind(text: string, file: string): void {
  const kind = fileKind(text);
  if (kind === undefined || kind === 'cluster') return;
  const hint = HOST_LISTS.includes(kind)
    ? 'slipway init --host FILE writes a cluster file for its hosts.'
    : (HINTS[kind] ?? 'Name the cluster file with -f FILE, or write one with slipway init.');
  throw problemsError([{ path: [], message: `this is ${FILE_KINDS[kind]}, not a cluster file`, hint }], file, () => ({ file }));
}
