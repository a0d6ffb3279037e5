import { readFile } from 'node:fs/promises';
import { parse } from 'yaml';
import { resolvePath } from '../config/paths.ts';
import { longFlag, optionsOf, type CommandSpec } from './commands/command.ts';
import type { Io } from './io.ts';
import { runLogs } from './run/log-file.ts';

/**
 * Completions for the last word, which may be partial or empty. An empty result means a file name or free text. Never throws, because an
 * error would garble the line that the user is typing.
 */
export async function completions(
  words: readonly string[],
  { commands, io }: { commands: readonly CommandSpec[]; io: Io },
): Promise<string[]> {
  const before = words.slice(0, -1);
  const typed = words.at(-1) ?? '';
  const spec = commands.findLast(({ name }) => name.split(' ').every((word, i) => before[i] === word));
  if (spec === undefined) return nextWords(commands, before).filter((word) => word.startsWith(typed));
  const options = optionsOf(spec);
  if (typed.startsWith('-')) return options.map(longFlag).filter((flag) => flag.startsWith(typed));
  const option = options.find(({ flags }) => flags.includes('<') && flags.split(/[ ,]+/).includes(before.at(-1)!));
  const kind = /[<[]([a-z]+)/.exec(option?.flags ?? spec.arguments ?? '')?.[1];
  const known = option?.choices ?? (await valuesOf(kind, { before, io }).catch(() => []));
  // A value may be a comma-separated list: complete only its last item.
  const given = typed.slice(0, typed.lastIndexOf(',') + 1);
  return known.map((value) => `${given}${value}`).filter((value) => value.startsWith(typed));
}

/** The subcommands that can follow these words, such as `up` after `lab`. */
function nextWords(commands: readonly CommandSpec[], before: readonly string[]): string[] {
  const after = commands.map(({ name }) => name.split(' ')).filter((name) => before.every((word, i) => name[i] === word));
  return [...new Set(after.flatMap((name) => name.slice(before.length, before.length + 1)))];
}

/** The possible values for the placeholder of an option or argument, such as `<hosts>`. */
async function valuesOf(kind: string | undefined, { before, io }: { before: readonly string[]; io: Io }): Promise<readonly string[]> {
  switch (kind) {
    case 'host':
    case 'hosts':
      return hostsIn(fileIn(before));
    case 'ca':
      return (await import('../pki/types.ts')).authorities;
    case 'field':
      return (await import('../config/explain.ts')).allFields().map(({ path }) => path);
    case 'version':
      return (await import('../artifacts/catalog.ts')).kubernetesVersions;
    case 'check':
      return (await import('../checks/preflight/index.ts')).preflightChecks.map(({ id }) => id);
    case 'phase':
      return (await import('../../playbooks/apply.ts')).apply.phases.map(({ id }) => id);
    case 'run':
      return ['last', ...(await runLogs(io)).map((name) => name.replace('.ndjson', ''))];
    case 'shell':
      return Object.keys((await import('./commands/completion.ts')).scripts);
    default:
      return [];
  }
}

/** The cluster file on the command line. The shell has expanded nothing yet, and bash splits `--file=PATH` into three words. */
function fileIn(typed: readonly string[]): string {
  const words = typed.flatMap((word) => (word === '=' ? [] : word.startsWith('--file=') ? ['--file', word.slice('--file='.length)] : word));
  const flag = words.findLastIndex((word) => word === '-f' || word === '--file');
  return flag === -1 ? 'cluster.yaml' : resolvePath(words[flag + 1]!, 'cluster.yaml');
}

/** Skips validation, because the file may be incomplete. */
async function hostsIn(file: string): Promise<string[]> {
  const { spec } = parse(await readFile(file, 'utf8')) as { spec: { hosts: { name?: string; address: string }[] } };
  return spec.hosts.map(({ name, address }) => name ?? address);
}
