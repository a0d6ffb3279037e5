import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { packageRoot } from '../../../src/base/package-root.ts';
import { longFlag, optionsOf } from '../../../src/cli/commands/command.ts';
import { commands } from '../../../src/cli/commands/index.ts';

const root = packageRoot();
const pages = ['README.md', 'CONTRIBUTING.md', ...readdirSync(join(root, 'docs')).map((name) => `docs/${name}`)].filter((name) =>
  name.endsWith('.md'),
);
const textOf = (page: string): string => readFileSync(join(root, page), 'utf8');

/** Command lines in a page: what stands in code, from `slipway` on. */
function commandLines(text: string): string[] {
  const blocks = [...text.matchAll(/^```(?:sh|console)?\n(.*?)^```/gms)].flatMap(([, block]) => block!.split('\n'));
  const inline = [...text.replaceAll(/^```.*?^```/gms, '').matchAll(/`([^`\n]+)`/g)].map(([, code]) => code!);
  return [...blocks, ...inline]
    .flatMap((line) => line.replace(/\s#.*/, '').split(/&&|\||;|\$\(/))
    .flatMap((part) => {
      const found = /^\s*(?:\$ |sudo |<\()?(?:node bin\/slipway\.js|slipway) ([a-z-].*)$/.exec(part)?.[1];
      return found === undefined ? [] : [found.trim()];
    });
}

/** Why there is no such command line; undefined: there is. */
function complaint(line: string): string | undefined {
  const words = line.split(/\s+/);
  if (/^(--help|--version|help)\b/.test(line)) return undefined;
  const spec = commands.findLast(({ name }) => name.split(' ').every((word, i) => words[i] === word));
  // `slipway lab`, and what follows with commas: `slipway lab up`, `down`.
  if (spec === undefined) return commands.some(({ name }) => name.startsWith(`${line} `)) ? undefined : `${line}: no such command`;
  const known = ['--help', ...optionsOf(spec).flatMap((option) => [longFlag(option), ...option.flags.split(/[ ,]+/)])];
  const own = line.split(' -- ')[0]!;
  const unknown = [...own.matchAll(/(?<=\s)--?[a-z][a-z-]*/g)].map(([flag]) => flag).find((flag) => !known.includes(flag));
  return unknown === undefined ? undefined : `${line}: no option ${unknown}`;
}

const anchorsOf = (text: string): string[] => [
  ...[...text.matchAll(/<a id="(\w+)">/g)].map(([, id]) => id!),
  ...[...text.matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    title!
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  ),
];

describe.each(pages)('%s', (page) => {
  const text = textOf(page);

  test('has commands that there are, with their options', () => {
    expect(commandLines(text).flatMap((line) => complaint(line) ?? [])).toEqual([]);
  });

  test('links to what is there', () => {
    const links = [...text.replaceAll(/^```.*?^```/gms, '').matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)\s]*))?\)/g)];
    const broken = links.filter(([, path, anchor]) => {
      const target = path === '' ? join(root, page) : join(root, dirname(page), path!);
      return !existsSync(target) || (anchor !== undefined && !anchorsOf(readFileSync(target, 'utf8')).includes(anchor));
    });
    expect(broken.map(([link]) => link)).toEqual([]);
  });
});

test('docs/README.md leads to every page', () => {
  const index = textOf('docs/README.md');
  expect(pages.filter((page) => page.startsWith('docs/') && page !== 'docs/README.md' && !index.includes(`(${page.slice(5)})`))).toEqual(
    [],
  );
});

test('docs/automation.md has every environment variable that is read, and no other', () => {
  const sources = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
  const read = sources.flatMap((name) => [
    ...readFileSync(join(root, 'src', name), 'utf8').matchAll(
      /\b(?:env|environment|secrets)\['([A-Z_]+)'\]|'(SLIPWAY_\w+(?:PASSWORD|PASSPHRASE(?:_FILE)?)|XDG_\w+)'/g,
    ),
  ]);
  const names = new Set(read.map(([, variable, secret]) => variable ?? secret!));
  const table = textOf('docs/automation.md').split('## Environment variables')[1]!.split('\n## ')[0]!;
  const told = new Set([...table.matchAll(/`([A-Z_]{2,})`/g)].map(([, name]) => name!));
  // Where programs are found, whatever they are.
  names.delete('PATH');
  expect([...told].sort()).toEqual(
    [...names, 'ALL_PROXY', 'GOPROXY', 'HTTP_PROXY', 'HTTPS_PROXY', 'NO_PROXY', 'NODE_EXTRA_CA_CERTS'].sort(),
  );
});
