import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

// The executable has the package's texts inside it, and what packaging/executable.mjs writes in the place of this file: one that adds an export adds it there.

let root: string | undefined;

/** The directory with package.json, bin/ and templates/: the same from src/ and from dist/src/. */
export const packageRoot = (): string => (root ??= findRoot());

function findRoot(): string {
  let directory = import.meta.dirname;
  while (!existsSync(join(directory, 'package.json'))) {
    const parent = dirname(directory);
    if (parent === directory) throw new Error('package.json not found above ' + import.meta.dirname);
    directory = parent;
  }
  return directory;
}

/** What a text file of the package says; its path is relative, with slashes. */
export function packageText(path: string): string {
  return readFileSync(join(packageRoot(), path), 'utf8');
}

/** Below templates/, with slashes. */
export function templateNames(): string[] {
  const names = readdirSync(join(packageRoot(), 'templates'), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith('.hbs')).map((name) => name.split(sep).join('/'));
}

let version: string | undefined;

export function ownVersion(): string {
  return (version ??= (JSON.parse(packageText('package.json')) as { version: string }).version);
}
