import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { parseKey } from '../../remote/key-file.ts';

/** Makes a typed path absolute, expanding `~` to the home directory. */
export function expandHome(path: string, home: string): string {
  return path === '~' || path.startsWith('~/') ? join(home, path.slice(1)) : resolve(path);
}

/**
 * A path as the cluster file should have it, so that the file also works in another checkout: relative to the file, or starting with ~.
 * Only an absolute path outside of both directories stays absolute.
 */
export function portablePath(path: string, { home, file }: { home: string; file: string }): string {
  if (path.startsWith('~/')) return path;
  const absolute = resolve(path);
  const inside = (directory: string): string | undefined => {
    const way = relative(directory, absolute);
    return way === '' || way === '..' || way.startsWith(`..${sep}`) ? undefined : way;
  };
  const besideFile = inside(dirname(file));
  if (besideFile !== undefined) return besideFile;
  const belowHome = inside(home);
  const isInProject = !isAbsolute(path) && !belowHome?.startsWith('.');
  if (isInProject) return relative(dirname(file), absolute);
  return belowHome === undefined ? absolute : `~/${belowHome}`;
}

/** Tab completions for a path. Directories end in a slash. */
export function completePath(word: string, home: string): string[] {
  const cut = word.lastIndexOf('/') + 1;
  const [before, begun] = [word.slice(0, cut), word.slice(cut)];
  const directory = before === '' ? '.' : expandHome(before, home);
  return namesIn(directory)
    .filter((name) => name.startsWith(begun) && (begun !== '' || !name.startsWith('.')))
    .map((name) => `${before}${name}${isDirectory(join(directory, name)) ? '/' : ''}`);
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch {
    return [];
  }
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}

/** The private keys in ~/.ssh. */
export function privateKeys(home: string): string[] {
  const directory = join(home, '.ssh');
  return namesIn(directory)
    .filter((name) => privateKeyProblem(join(directory, name), home) === undefined)
    .map((name) => `~/.ssh/${name}`);
}

/** Why a file cannot be used as an SSH private key; undefined if it can. */
export function privateKeyProblem(path: string, home: string): string | undefined {
  const file = expandHome(path, home);
  try {
    const state = statSync(file, { throwIfNoEntry: false });
    if (state === undefined) return 'there is no such file';
    if (!state.isFile() || state.size > 100_000) return 'this is not a private key';
    const text = readFileSync(file, 'utf8');
    if (!/PRIVATE KEY|PuTTY/.test(text)) {
      return /^(?:ssh-|ecdsa-|sk-)/.test(text)
        ? 'this is the public key: name the private one, which has no .pub'
        : 'this is not a private key';
    }
    const key = parseKey(text);
    return key instanceof Error && !/passphrase/i.test(key.message) ? `this private key cannot be read: ${key.message}` : undefined;
  } catch (error) {
    return messageOf(error);
  }
}
