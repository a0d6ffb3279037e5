import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

// The single executable embeds the package's text files, and packaging/executable.mjs replaces this module. Add any new export there too.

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

/** Reads a text file of the package. The path is relative and uses forward slashes. */
export function packageText(path: string): string {
  return readFileSync(join(packageRoot(), path), 'utf8');
}

/** Template paths relative to templates/, with forward slashes. */
export function templateNames(): string[] {
  const names = readdirSync(join(packageRoot(), 'templates'), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith('.hbs')).map((name) => name.split(sep).join('/'));
}

let version: string | undefined;

export function ownVersion(): string {
  return (version ??= (JSON.parse(packageText('package.json')) as { version: string }).version);
}
