import { clusterVersions } from '../../artifacts/catalog.ts';
import { API_VERSION } from '../../base/api-version.ts';
import { gatherErrors, SlipwayErrors, type Where } from '../../base/errors.ts';
import { count } from '../../base/words.ts';
import { loadCluster } from '../../config/load.ts';
import type { LoadedCluster } from '../../config/parse.ts';
import type { Warning } from '../../config/problem.ts';
import type { FlagsQuestion } from '../../verbs/check-flags.ts';
import type { Handler } from './command.ts';
import type { Io } from '../io.ts';
import { exitCodes } from '../result/exit-code.ts';
import { readManifests } from '../../verbs/open/manifests.ts';
import { globalOptions } from './options.ts';
import { formatted } from '../result/formatted.ts';

export const validate: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const { cluster, warnings, locate } = await loadCluster(options.file);
  await refuseWhatIsNamed({ cluster, locate }, options.file);
  const all = [...warnings, ...(await uncheckedFlags({ cluster, locate, file: options.file }, io))];
  const roles = (role: string): number => cluster.hosts.filter((host) => host.roles.includes(role as 'worker')).length;
  io.stdout.write(
    formatted(options.output, {
      text: () =>
        [
          ...all.map(({ message, where, hint }) => `warning: ${position(where, options.file)}: ${message}${hint ? ` (${hint})` : ''}`),
          `${options.file} is valid: cluster ${cluster.name}, Kubernetes ${cluster.kubernetes.version}, ${count(cluster.hosts.length, 'host')} (${roles('control-plane')} control plane, ${roles('worker')} worker).`,
        ].join('\n'),
      data: { apiVersion: API_VERSION, kind: 'Validation', valid: true, cluster, warnings: all },
    }),
  );
  return exitCodes.ok;
};

/** Throws all errors in the Kubernetes version and the manifests that the cluster file names. */
async function refuseWhatIsNamed(loaded: Pick<LoadedCluster, 'cluster' | 'locate'>, file: string): Promise<void> {
  const version = async (): Promise<unknown> => clusterVersions(loaded.cluster, loaded.locate);
  const found = await Promise.allSettled([version(), readManifests(loaded)]);
  const errors = found
    .flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []))
    .flatMap((error): readonly unknown[] => (error instanceof SlipwayErrors ? error.errors : [error]));
  if (errors.length > 0) throw gatherErrors(errors, `${file} has ${errors.length} problems`);
}

/** Imports its modules lazily: most cluster files set no flags, and loading them takes half of the command's run time. */
async function uncheckedFlags(question: Omit<FlagsQuestion, 'store'>, { env }: Io): Promise<Warning[]> {
  const { cluster } = question;
  if (Object.values(cluster.components).every(({ args }) => Object.keys(args).length === 0)) return [];
  const [{ defaultCacheDirectory }, { sourceFor }, { createStore }, { checkFlags, uncheckedWarning }] = await Promise.all([
    import('../../artifacts/directories.ts'),
    import('../../artifacts/sources.ts'),
    import('../../artifacts/store.ts'),
    import('../../verbs/check-flags.ts'),
  ]);
  // No lock file and no downloads: flags are checked only against binaries that are already in the cache.
  const store = createStore({ cacheDirectory: defaultCacheDirectory(env), source: sourceFor(cluster.artifacts, env) });
  return (await checkFlags({ ...question, store })).map((one) => ({
    code: 'FLAGS_UNCHECKED',
    where: one.where,
    ...uncheckedWarning(one, 'slipway apply fetches it and checks them before it changes a host'),
  }));
}

function position({ file, line, column }: Where, clusterFile: string): string {
  return `${file ?? clusterFile}${line === undefined ? '' : `:${line}:${column ?? 1}`}`;
}
