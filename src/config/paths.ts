import { homedir } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';

/** Resolves a path from the cluster file: `~` is the home directory, and relative paths start at the cluster file's directory. */
export function resolvePath(path: string, clusterFile: string): string {
  if (path === '~') return homedir();
  if (path.startsWith('~/')) return join(homedir(), path.slice(2));
  return isAbsolute(path) ? path : resolve(dirname(resolve(clusterFile)), path);
}
