import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chartArtifact } from '../../artifacts/addon-artifacts.ts';
import { componentVersions } from '../../artifacts/catalog.ts';
import { operatorProgram } from '../../artifacts/platform.ts';
import type { Source } from '../../artifacts/source.ts';
import type { Artifact } from '../../artifacts/types.ts';
import { SlipwayError } from '../../base/errors.ts';
import type { Cluster } from '../../config/cluster.ts';

/** The operator's machine, as charts and kustomizations need it. `sourceToolsFor` in src/verbs/open/source-tools.ts makes one. */
export interface SourceTools {
  kubernetesVersion: string;
  platform: Pick<NodeJS.Process, 'platform' | 'arch'>;
  env: Readonly<Record<string, string | undefined>>;
  signal?: AbortSignal | undefined;
  /** The path of an artifact's only file in the cache, checked against cluster.lock. `source` provides what the catalog does not have. */
  fetch(artifact: Artifact, source?: Source): Promise<string>;
}

export interface ProgramResult {
  failed: boolean;
  stdout: string;
  stderr: string;
}

/** helm on the operator's machine. It sees no cluster, and none of the user's repositories, logins or plugins. */
export interface LocalHelm {
  /** Private to the user, and removed afterwards. */
  directory: string;
  run(args: readonly string[], input?: string): Promise<ProgramResult>;
}

const TIMEOUT_MS = 600_000;
const MAX_OUTPUT_BYTES = 64 * 2 ** 20;

export const helmFor = ({ kubernetesVersion, platform }: Pick<SourceTools, 'kubernetesVersion' | 'platform'>): Artifact =>
  operatorProgram('helm', componentVersions(kubernetesVersion).helm, platform);

export const kubectlFor = ({ kubernetesVersion, platform }: Pick<SourceTools, 'kubernetesVersion' | 'platform'>): Artifact =>
  operatorProgram('kubectl', kubernetesVersion, platform);

/** What the operator's machine needs for the add-ons, as far as the cluster file alone shows: the dependencies of local charts are not included. */
export function artifactsOfAddons(
  { addons: { charts, kustomize }, kubernetes }: Pick<Cluster, 'addons' | 'kubernetes'>,
  platform: SourceTools['platform'],
): Artifact[] {
  const machine = { kubernetesVersion: kubernetes.version, platform };
  return [
    ...(charts.length > 0 ? [helmFor(machine)] : []),
    ...(kustomize.length > 0 ? [kubectlFor(machine)] : []),
    ...charts.flatMap(({ source }) => ('path' in source ? [] : chartArtifact(source))),
  ];
}

export async function withHelm<T>(tools: SourceTools, work: (helm: LocalHelm) => Promise<T>): Promise<T> {
  const program = await tools.fetch(helmFor(tools));
  const directory = await mkdtemp(join(tmpdir(), 'slipway-helm-'));
  const env = {
    // Proxies and credential helpers need the rest.
    ...Object.fromEntries(Object.entries(tools.env).filter(([name]) => !name.startsWith('HELM_'))),
    HELM_CACHE_HOME: directory,
    HELM_CONFIG_HOME: directory,
    HELM_DATA_HOME: directory,
    DOCKER_CONFIG: directory,
    KUBECONFIG: '/dev/null',
  };
  try {
    return await work({ directory, run: (args, input) => runProgram(program, args, { env, input, signal: tools.signal }) });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Resolves whatever the exit code is. Throws ABORTED (aborted). */
export async function runProgram(
  program: string,
  args: readonly string[],
  { env, input = '', signal }: Pick<SourceTools, 'env' | 'signal'> & { input?: string | undefined },
): Promise<ProgramResult> {
  const { execa } = await import('execa');
  const limits = { timeout: TIMEOUT_MS, maxBuffer: MAX_OUTPUT_BYTES, ...(signal ? { cancelSignal: signal } : {}) };
  const result = await execa(program, args, { env, extendEnv: false, input, reject: false, stripFinalNewline: false, ...limits });
  if (signal?.aborted) throw new SlipwayError('Reading the add-ons was interrupted', { code: 'ABORTED', category: 'aborted' });
  const stderr = result.exitCode === undefined ? (result.shortMessage ?? '') : result.stderr;
  return { failed: result.failed, stdout: result.stdout, stderr };
}
