import { chmod, lstat, truncate } from 'node:fs/promises';
import { Writable } from 'node:stream';
import { Command, CommanderError, Help, Option } from 'commander';
import { ownVersion } from '../base/package-root.ts';
import { SlipwayError } from '../base/errors.ts';
import { hideEnvironment } from '../base/secrets.ts';
import { optionsOf, type CommandSpec, type OptionSpec } from './commands/command.ts';
import { commands, sections } from './commands/index.ts';
import { exitCodes } from './result/exit-code.ts';
import { processIo, type Io } from './io.ts';
import { errorText, exitCodeFor, told } from './result/error-text.ts';
import { painter } from './style.ts';
import { columnsOf, guarded } from './writer.ts';

/** Runs the command line of this process, and sets its exit code. */
export function start(): void {
  // If the event loop empties before the command ends, do not exit with 0. Node.js uses 13 for an unsettled top-level await.
  process.once('beforeExit', () => (process.exitCode ??= 13));
  void main(process.argv.slice(2)).then((code) => (process.exitCode = code));
}

/** Runs one command line and returns the exit code. */
export async function main(argv: readonly string[], io: Io = processIo()): Promise<number> {
  hideEnvironment({ ...io.env, ...io.secrets });
  io = { ...io, stdout: guarded(io.stdout), stderr: guarded(io.stderr) };
  if (argv.includes('--no-color')) io = { ...io, color: { stderr: false, stdout: false } };
  // The shell calls this on every Tab. The words to complete must not be parsed as options.
  if (argv[0] === 'completion' && argv[1] === 'words') {
    const { completions } = await import('./completion.ts');
    io.stdout.write((await completions(argv.slice(3), { commands, io })).map((word) => `${word}\n`).join(''));
    return exitCodes.ok;
  }
  let code: number = exitCodes.ok;
  const program = new Command('slipway')
    .description('Install and operate Kubernetes clusters on Linux hosts over SSH.')
    .version(ownVersion())
    .showHelpAfterError('(slipway --help lists the commands)')
    .configureHelp({
      // Keep descriptions in their own column on narrow terminals too.
      minWidthToWrap: 20,
      optionDescription: (option) => new Help().optionDescription(option).replace(' (default: false)', ''),
    })
    .exitOverride()
    .configureOutput({ writeOut: (text) => void io.stdout.write(text), writeErr: (text) => void io.stderr.write(text) });
  for (const [heading, names] of Object.entries(sections)) {
    program.commandsGroup(heading);
    for (const spec of commands.filter(({ name }) => names.includes(name.split(' ')[0]!))) {
      const command = addCommand(program, spec);
      // Other commands appear only in the command list. Adding their options would take half of the startup time.
      if (!argv.includes(spec.name.split(' ')[0]!)) continue;
      addOptions(command, spec);
      command.action(async (...given: unknown[]) => {
        const args = given
          .slice(0, -2)
          .flat()
          .filter((arg): arg is string => typeof arg === 'string');
        const options = command.opts();
        const [run, { tuneV8 }] = await Promise.all([spec.load(), import('../base/tuning.ts')]);
        tuneV8();
        if (typeof options['events'] === 'string' && options['events'] !== '-') await emptyEvents(options['events']);
        const own = options['events'] === '-' ? besideEvents(io) : io;
        code = await run({ args, options }, options['quiet'] === true ? withoutProgress(own) : own);
      });
    }
  }
  program.helpCommand('help [command]', 'show a command’s description, options and examples');
  if (argv.length === 0) {
    if (io.interactive) return (await import('./commands/install.ts')).start((words) => main(words, io), io);
    io.stdout.write(program.helpInformation());
    return exitCodes.ok;
  }
  // commander's `help` handles only one-word commands, and prints no error for an unknown one.
  const asked = argv[0] === 'help' ? argv.slice(1).filter((word) => !word.startsWith('-')) : [];
  const isKnown = commands.some(({ name }) => `${name} `.startsWith(`${asked.join(' ')} `) || asked.join(' ').startsWith(`${name} `));
  try {
    await program.parseAsync(asked.length === 0 ? argv : isKnown ? [...asked, '--help'] : asked, { from: 'user' });
    return code;
  } catch (error) {
    if (!(error instanceof CommanderError)) return failed(error, { argv, io });
    if (error.exitCode === 0) return exitCodes.ok;
    await printErrorDocument(new SlipwayError(error.message.replace(/^error: /, ''), { code: 'OPTION_INVALID', category: 'usage' }), {
      argv,
      io,
    });
    return exitCodes.usage;
  }
}

interface Call {
  argv: readonly string[];
  io: Io;
}

async function failed(thrown: unknown, call: Call): Promise<number> {
  const { io } = call;
  const error = told(thrown);
  io.stderr.write(`${errorText(error, painter(io.color.stderr), columnsOf(io.stderr))}\n`);
  const { logPath, reportPath } = (thrown ?? {}) as { logPath?: string; reportPath?: string };
  if (logPath) io.stderr.write(`  log: ${logPath}\n`);
  if (reportPath) io.stderr.write(`  report: ${reportPath}\n`);
  await printErrorDocument(error, call, logPath);
  return exitCodeFor(error);
}

/** Prints an Error document if -o json or -o yaml was given, even if the command line itself is invalid. */
async function printErrorDocument(error: unknown, { argv, io }: Call, logPath?: string): Promise<void> {
  const [options = ''] = argv.join('\n').split('\n--\n');
  const form = /^(?:-o|--output)[\n=]?(json|yaml)$/m.exec(options)?.[1];
  if (form === undefined) return;
  const [{ errorDocument }, { asDocument }] = await Promise.all([import('./result/error-document.ts'), import('./result/formatted.ts')]);
  io.stdout.write(asDocument(form as 'json', errorDocument(error, logPath)));
}

/**
 * Truncates the events file, so that a run that fails early does not leave the previous run's events in it. Write errors are reported
 * later.
 */
async function emptyEvents(file: string): Promise<void> {
  const entry = await lstat(file).catch(() => undefined);
  if (entry?.isFile()) await Promise.allSettled([truncate(file), chmod(file, 0o600)]);
}

/** Reserves stdout for the JSON events, and sends all other output to stderr. */
const besideEvents = (io: Io): Io => ({ ...io, events: io.stdout, stdout: io.stderr, color: { ...io.color, stdout: io.color.stderr } });

/** --quiet prints only the result and errors. It also disables prompts, which the user could not see. */
const withoutProgress = (io: Io): Io => ({
  ...io,
  unquiet: io.stderr,
  stderr: new Writable({ write: (_chunk, _encoding, done) => done() }),
  interactive: false,
  animated: false,
});

function addCommand(program: Command, spec: CommandSpec): Command {
  const words = spec.name.split(' ');
  const last = words.pop()!;
  const parent = words.reduce(
    (above, word) => above.commands.find((known) => known.name() === word) ?? above.command(word).description(groups[word] ?? ''),
    program,
  );
  return parent.command(`${last}${spec.arguments ? ` ${spec.arguments}` : ''}`).description(spec.summary);
}

function addOptions(command: Command, spec: CommandSpec): void {
  command.showHelpAfterError(`(slipway ${spec.name} --help lists its options)`);
  for (const option of optionsOf(spec)) command.addOption(toOption(option));
  if (spec.examples) command.addHelpText('before', `Examples:\n${spec.examples.map((example) => `  ${example}`).join('\n')}\n`);
}

const groups: Readonly<Record<string, string>> = {
  artifacts: 'list, fetch and lock binaries and images',
  bundle: 'create and verify bundles for air-gapped hosts',
  certs: 'manage certificates and CAs',
  lab: 'run test hosts on this machine',
  secrets: 'rotate the keys that sign tokens and encrypt Secrets',
  state: 'share, recover and encrypt the state directory',
  addons: 'list the add-ons and their health',
  users: 'list users and revoke their access',
};

function toOption(spec: OptionSpec): Option {
  const option = new Option(spec.flags, spec.description);
  if (spec.choices) option.choices(spec.choices);
  if (spec.default !== undefined) option.default(spec.default);
  if (spec.many) option.argParser((value: string, before: readonly string[] | undefined) => [...(before ?? []), value]);
  return option;
}
