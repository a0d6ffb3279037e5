import { execa } from 'execa';
import { SlipwayError, messageOf } from '../base/errors.ts';

export interface CommandOptions {
  input?: string | undefined;
  env?: Record<string, string> | undefined;
  onLine?: ((line: string) => void) | undefined;
  /** Kill the program when this process dies, even by SIGKILL. Use it for programs that write to directories that `down` removes. */
  bound?: boolean | undefined;
}

export interface CommandResult {
  exitCode: number;
  stdout: string;
  stderr: string;
}

/** The kernel sends no parent-death signal if the parent died before the signal was requested, so check the parent afterwards. */
const orphanCheck = '[ "$PPID" = "$0" ] || exit 137; exec "$@"';

/** Runs a local program and returns its stdout. Throws LAB_COMMAND_FAILED with its last output lines on a non-zero exit code. */
export async function run(file: string, args: readonly string[], options: CommandOptions = {}): Promise<string> {
  const result = await attempt(file, args, options);
  if (result.exitCode === 0) return result.stdout;
  throw new SlipwayError(`${file} ${args.join(' ')} exited with ${String(result.exitCode)}`, {
    code: 'LAB_COMMAND_FAILED',
    category: 'failed',
    evidence: lastLines(`${result.stdout}\n${result.stderr}`, 20),
    hint: 'If the lab is partly created, `slipway lab down` removes what is there.',
  });
}

/**
 * Like `run`, but returns any exit code (137 if the program was killed). Throws LAB_COMMAND_FAILED only if the program cannot be started.
 */
export async function attempt(file: string, args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
  const [program, words] =
    options.bound === true
      ? ['setpriv', ['--pdeathsig', 'KILL', 'sh', '-c', orphanCheck, String(process.pid), file, ...args]]
      : [file, [...args]];
  const child = execa(program, words, {
    reject: false,
    // Use a fixed locale for error output, and add sbin because sudo and cron may omit it from PATH.
    env: { LC_ALL: 'C.UTF-8', PATH: searchPath(), ...options.env },
    ...(options.input === undefined ? { stdin: 'ignore' as const } : { input: options.input }),
  });
  const { onLine } = options;
  const follow = async (from: 'stdout' | 'stderr'): Promise<void> => {
    if (onLine === undefined) return;
    for await (const line of child.iterable({ from })) onLine(line);
  };
  const [result] = await Promise.all([child, follow('stdout'), follow('stderr')]);
  if (result.exitCode === undefined && result.signal === undefined) {
    throw new SlipwayError(`${file} could not be started: ${messageOf(result.cause ?? result)}`, {
      code: 'LAB_COMMAND_FAILED',
      category: 'failed',
      hint: 'Check the prerequisites of the lab.',
      cause: result.cause,
    });
  }
  return { exitCode: result.exitCode ?? 137, stdout: result.stdout, stderr: result.stderr };
}

export function searchPath(): string {
  return [process.env['PATH'] ?? '/usr/bin:/bin', '/usr/sbin', '/sbin'].join(':');
}

export function lastLines(text: string, count: number): string {
  return text
    .split('\n')
    .filter((line) => line.trim() !== '')
    .slice(-count)
    .join('\n');
}
