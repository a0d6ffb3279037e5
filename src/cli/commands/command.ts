import type { Io } from '../io.ts';
import type { DocumentKind } from '../result/documents.ts';

/** Describes a command. Help, shell completion and documentation are generated from it. */
export interface CommandSpec {
  /** Subcommands are separated by a space: `lab up`. */
  name: string;
  /** Positional arguments in commander syntax: `[file]`, `<host...>`. */
  arguments?: string;
  summary: string;
  /** Works on a cluster file: gets the options that all such commands share. */
  cluster?: boolean;
  /** The document kinds that it prints with -o json or -o yaml. Without any, the command has no -o option. */
  documents?: readonly DocumentKind[];
  options?: readonly OptionSpec[];
  examples?: readonly string[];
  /** Imports the handler when it is needed, so that --help stays fast. */
  load(): Promise<Handler>;
}

export interface OptionSpec {
  /** In commander syntax: `--hosts <count>`. */
  flags: string;
  description: string;
  default?: string | boolean;
  choices?: readonly string[];
  /** May be given several times. */
  many?: boolean;
}

export const longFlag = ({ flags }: OptionSpec): string => /--[\w-]+/.exec(flags)![0];

/** Returns the exit code. `options` holds what the command line gave, by camel-case name. */
export type Handler = (call: { args: readonly string[]; options: Record<string, unknown> }, io: Io) => Promise<number>;

/** The -o option of every command that prints a document. */
const output: OptionSpec = {
  flags: '-o, --output <format>',
  description: 'output format',
  choices: ['text', 'json', 'yaml'],
  default: 'text',
};

/** The options of every command that works on a cluster file. */
const clusterOptions: readonly OptionSpec[] = [
  { flags: '-f, --file <file>', description: 'cluster file', default: 'cluster.yaml' },
  { flags: '--events <file>', description: 'write events as JSON lines to a file, or to standard output with -' },
  { flags: '--no-input', description: 'fail instead of prompting for input' },
  { flags: '-v, --verbose', description: 'show every step', default: false },
  { flags: '-q, --quiet', description: 'print only the result and errors; never prompt', default: false },
  { flags: '--no-color', description: 'disable colored output' },
];

/** All options of a command, its own first. An option of its own overrides a shared one with the same long flag. */
export function optionsOf({ options = [], documents, cluster }: CommandSpec): readonly OptionSpec[] {
  const shared = [...(documents ? [output] : []), ...(cluster ? clusterOptions : [])];
  return [...options, ...shared.filter((option) => !options.some((own) => longFlag(own) === longFlag(option)))];
}
