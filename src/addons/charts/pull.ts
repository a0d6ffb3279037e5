import { mkdtemp, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { chartArtifact } from '../../artifacts/addon-artifacts.ts';
import { progressClock } from '../../artifacts/progress.ts';
import { SlipwayError } from '../../base/errors.ts';
import type { RegistryAccess, RemoteChart } from '../../config/addon-sources.ts';
import { loginFor, trustedCas } from './access.ts';
import type { LocalHelm, SourceTools } from './tools.ts';
import { evidenceOf } from './values.ts';

export interface ChartFetching {
  tools: SourceTools;
  helm: LocalHelm;
  access: RegistryAccess;
}

/** The path of a chart's archive in the cache. The repository is contacted only if the cache lacks it. Throws CHART_UNAVAILABLE, and as the store does. */
export function fetchChart(remote: RemoteChart, fetching: ChartFetching): Promise<string> {
  const source = `${remote.repository}/${remote.chart}:${remote.version}`;
  const artifact = chartArtifact(remote);
  return fetching.tools.fetch(artifact, {
    identify: () => Promise.resolve({ source, recipe: 'chart 1', unpinned: true }),
    async fetch(_, options) {
      const clock = progressClock(options, () => source);
      clock.started(artifact);
      const archive = await pull(remote, options.directory, fetching);
      await options.deliver({ artifact: artifact, source, files: { [artifact.files[0]!]: archive } });
      clock.finished(artifact);
    },
  });
}

async function pull(remote: RemoteChart, destination: string, fetching: ChartFetching): Promise<string> {
  const { repository, chart, version } = remote;
  const { helm, access } = fetching;
  const run = async (...args: string[]): Promise<void> => {
    const { failed, stderr, stdout } = await helm.run(args);
    if (failed) throw unavailable(remote, evidenceOf(`${stdout}\n${stderr}`));
  };
  const { credentialsFile } = access;
  const directory = await mkdtemp(join(helm.directory, 'repository-'));
  const cas = trustedCas(access);
  const caFile = cas && join(directory, 'ca.pem');
  if (caFile) await writeFile(caFile, cas);
  const { host, protocol } = new URL(repository);
  const login = protocol === 'http:' ? undefined : loginFor(host, access);
  const flags = [`--version=${version}`, `--destination=${destination}`, ...(caFile ? [`--ca-file=${caFile}`] : [])];
  if (protocol === 'oci:') {
    // Helm reads the file itself, so credential helpers work too.
    await run('pull', `${repository}/${chart}`, ...flags, ...(credentialsFile ? [`--registry-config=${credentialsFile}`] : []));
  } else {
    // The only way to give Helm the login of a repository without a command line.
    const file = join(directory, 'repositories.yaml');
    await writeFile(file, JSON.stringify({ repositories: [{ name: 'source', url: repository, caFile, ...login }] }), { mode: 0o600 });
    const settings = [`--repository-config=${file}`, `--repository-cache=${directory}`];
    await run('repo', 'update', ...settings);
    await run('pull', `source/${chart}`, ...flags, ...settings);
  }
  const [archive] = await readdir(destination);
  return join(destination, archive!);
}

const unavailable = ({ repository, chart, version }: RemoteChart, evidence: string): SlipwayError =>
  new SlipwayError(`the chart ${chart} ${version} cannot be downloaded from ${repository}`, {
    code: 'CHART_UNAVAILABLE',
    category: 'unreachable',
    evidence,
    hint: 'Check the name and the version. A private repository needs credentialsFile, and one with a private CA needs caFile.',
  });
