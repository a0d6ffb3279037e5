import type { Architecture } from './types.ts';

/** Milliseconds; each of them prints its help in a fifth of a second. */
const TIMEOUT = 20_000;

/** What this machine can run itself; undefined: none of our binaries. */
export function ownArchitecture({ platform, arch }: Pick<NodeJS.Process, 'platform' | 'arch'> = process): Architecture | undefined {
  if (platform !== 'linux') return undefined;
  return ({ x64: 'amd64', arm64: 'arm64' } as Readonly<Record<string, Architecture>>)[arch];
}

/**
 * The names in a text that explains flags: `-v, --v Level` (Kubernetes), `--name 'default'` (etcd), `--config string, -c string`
 * (containerd), `-iface value` (Go's own, of flannel). Explanations are indented further than six columns, or begin with another word.
 */
export function flagsIn(help: string): string[] {
  return [...new Set([...help.matchAll(/^ {2,6}(?:-\w, )?--?([A-Za-z0-9][\w.-]*)/gm)].map(([, name]) => name!))];
}

/** The flags that a binary says it has; undefined when it cannot be run here. Nothing of our environment is handed to it. */
export async function printedFlags(path: string, options: AskOptions = {}): Promise<string[] | undefined> {
  const flags = flagsIn(await said(path, ['--help'], options));
  return flags.length === 0 ? undefined : flags;
}

/** The flags that decide which feature gates a program takes: as an earlier version it may take what it has locked since. */
const GATE_FLAGS = ['feature-gates', 'emulated-version', 'min-compatibility-version'];

/**
 * The feature gates among these flags that a program of the control plane does not have, and those that it has locked to the other value. It looks at them
 * before it prints its version, and stops at the first unknown one.
 */
export async function refusedGates(
  path: string,
  args: Readonly<Record<string, string>>,
  options: AskOptions = {},
): Promise<Record<'unknownGates' | 'lockedGates', string[]>> {
  const flags = GATE_FLAGS.flatMap((flag) => (args[flag] === undefined ? [] : `--${flag}=${args[flag]}`));
  const text = await said(path, [...flags, '--version'], options);
  const named = (form: RegExp): string[] => [...new Set([...text.matchAll(form)].map(([, gate]) => gate!))].sort();
  return {
    unknownGates: named(/unrecognized feature gate: (\w+)/g),
    lockedGates: named(/cannot set feature gate (\w+) to \w+, feature is locked/g),
  };
}

interface AskOptions {
  signal?: AbortSignal | undefined;
}

/** All that a binary prints: nothing when it cannot be run. */
async function said(path: string, args: readonly string[], { signal }: AskOptions): Promise<string> {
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
