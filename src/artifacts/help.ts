import type { Architecture } from './types.ts';

/** In milliseconds. Each binary normally prints its help in a fifth of a second. */
const TIMEOUT = 20_000;

/** The architecture of the binaries that this machine can run. Undefined if it cannot run any of them. */
export function localArchitecture({ platform, arch }: Pick<NodeJS.Process, 'platform' | 'arch'> = process): Architecture | undefined {
  if (platform !== 'linux') return undefined;
  return ({ x64: 'amd64', arm64: 'arm64' } as Readonly<Record<string, Architecture>>)[arch];
}

/**
 * Extracts flag names from help output: `-v, --v Level` (Kubernetes), `--name 'default'` (etcd), `--config string, -c string` (containerd),
 * `-iface value` (Go's flag package, in flannel). Description lines are indented by more than six columns, or do not begin with a dash.
 */
export function flagsIn(help: string): string[] {
  return [...new Set([...help.matchAll(/^ {2,6}(?:-\w, )?--?([A-Za-z0-9][\w.-]*)/gm)].map(([, name]) => name!))];
}

/** The flags in a binary's help output, or undefined if it cannot run here. It runs with an empty environment. */
export async function printedFlags(path: string, options: AskOptions = {}): Promise<string[] | undefined> {
  const flags = flagsIn(await outputOf(path, ['--help'], options));
  return flags.length === 0 ? undefined : flags;
}

/**
 * The flags that determine which feature gates are accepted. When emulating an older version, a binary may accept gates that are now
 * locked.
 */
const GATE_FLAGS = ['feature-gates', 'emulated-version', 'min-compatibility-version'];

/**
 * The feature gates in these flags that a control plane binary does not know, or has locked to the opposite value. The binary validates
 * gates before printing its version, and stops at the first unknown one.
 */
export async function refusedGates(
  path: string,
  args: Readonly<Record<string, string>>,
  options: AskOptions = {},
): Promise<Record<'unknownGates' | 'lockedGates', string[]>> {
  const flags = GATE_FLAGS.flatMap((flag) => (args[flag] === undefined ? [] : `--${flag}=${args[flag]}`));
  const text = await outputOf(path, [...flags, '--version'], options);
  const named = (form: RegExp): string[] => [...new Set([...text.matchAll(form)].map(([, gate]) => gate!))].sort();
  return {
    unknownGates: named(/unrecognized feature gate: (\w+)/g),
    lockedGates: named(/cannot set feature gate (\w+) to \w+, feature is locked/g),
  };
}

interface AskOptions {
  signal?: AbortSignal | undefined;
}

/** A binary's stdout and stderr. Blank if it cannot be run. */
async function outputOf(path: string, args: readonly string[], { signal }: AskOptions): Promise<string> {
  const { execa } = await import('execa');
  const { stdout, stderr } = await execa(path, args, {
    cwd: '/',
    env: {},
    extendEnv: false,
    stdin: 'ignore',
    reject: false,
    timeout: TIMEOUT,
    ...(signal ? { cancelSignal: signal } : {}),
  });
  return `${stdout ?? ''}\n${stderr ?? ''}`;
}
