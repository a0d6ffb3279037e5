import { mkdir, mkdtemp, readdir, readFile, realpath, symlink } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import semver from 'semver';
import { parse } from 'yaml';
import * as z from 'zod';
import { contentDigest } from '../../artifacts/digest.ts';
import { sha256Of } from '../../base/digest.ts';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { exists, unlessMissing } from '../../base/files.ts';
import { groupBy } from '../../base/group.ts';
import { withoutTrailingSlash, type RemoteChart } from '../../config/addon-sources.ts';
import { isExactVersion } from '../../config/references.ts';
import { readNamedFile } from './access.ts';
import { fetchChart, type ChartFetching } from './pull.ts';
import { runProgram } from './tools.ts';
import { evidenceOf } from './values.ts';

const dependencySchema = z.object({
  name: z.string().regex(/^\w[\w.-]*$/),
  version: z.string().default('*'),
  repository: z.string().default(''),
});
const listSchema = z.object({ dependencies: z.array(dependencySchema).default([]) });
type Dependency = z.output<typeof dependencySchema>;

const LOCAL = 'file://';

/**
 * Packages a chart directory and returns the path of the archive. Dependencies that its charts/ directory lacks come from the cache, pinned like any other
 * chart. The directory itself is not changed. Throws CHART_INVALID (usage), and as `fetchChart` does.
 */
export async function packageChart(path: string, fetching: ChartFetching, parents: readonly string[] = []): Promise<string> {
  if (!(await exists(join(path, 'Chart.yaml')))) throw invalidChart(path, 'it has no Chart.yaml');
  const directory = await realpath(path);
  if (parents.includes(directory)) throw invalidChart(path, 'it depends on itself');
  const work = await mkdtemp(join(fetching.helm.directory, 'package-'));
  const [staged, output] = [join(work, 'chart'), join(work, 'output')];
  await mkdir(join(staged, 'charts'), { recursive: true });

  // Helm follows links, and applies .helmignore to them.
  const vendored = (await unlessMissing(readdir(join(directory, 'charts')))) ?? [];
  const own = (await readdir(directory)).filter((name) => name !== 'charts');
  for (const name of [...own, ...vendored.map((entry) => join('charts', entry))]) await symlink(join(directory, name), join(staged, name));

  const missing = (await dependenciesIn(directory, 'Chart.yaml')).filter(
    ({ name }) => !vendored.some((entry) => isChartNamed(entry, name)),
  );
  // A chart may be listed several times, under different aliases.
  for (const [name, [dependency, ...others]] of groupBy(missing, (entry) => entry.name)) {
    const { version, repository } = dependency!;
    if (others.some((other) => other.version !== version || other.repository !== repository))
      throw invalidChart(path, `it depends on two different charts named ${name}, which one archive cannot hold`);
    const archive = repository.startsWith(LOCAL)
      ? await packageChart(resolve(directory, repository.slice(LOCAL.length)), fetching, [...parents, directory])
      : await fetchChart(await remoteOf(dependency!, directory), fetching);
    await symlink(archive, join(staged, 'charts', `${name}-dependency.tgz`));
  }

  const { failed, stderr } = await fetching.helm.run(['package', staged, `--destination=${output}`]);
  // Helm warns of each link that it follows.
  const complaints = stderr.split('\n').filter((line) => !line.includes('symbolic link'));
  if (failed) throw invalidChart(path, 'it cannot be packaged', evidenceOf(complaints.join('\n').replaceAll(staged, path)));
  return join(output, (await readdir(output))[0]!);
}

/** Whether an entry of charts/ is the directory or an archive of that chart. */
const isChartNamed = (entry: string, name: string): boolean =>
  entry === name || (entry.startsWith(name) && /^-v?\d+\.\d.*\.tgz$/.test(entry.slice(name.length)));

/** Of the files in an archive that `packageChart` wrote. The archive's own bytes vary: Helm records file times, and writes subcharts in random order. */
export async function digestOfPackage(archive: string, { helm, tools }: ChartFetching): Promise<string> {
  const directory = await mkdtemp(join(helm.directory, 'files-'));
  const { failed, stderr } = await runProgram('tar', ['-xzf', archive, '-C', directory], tools);
  if (failed) throw invalidChart(archive, 'tar cannot unpack it', stderr);
  const digests: Record<string, string> = {};
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) digests[relative(directory, path)] = sha256Of(await readFile(path));
  }
  return contentDigest(digests);
}

async function dependenciesIn(directory: string, name: 'Chart.yaml' | 'Chart.lock'): Promise<Dependency[]> {
  const file = join(directory, name);
  if (!(await exists(file))) return [];
  const text = readNamedFile(file, 'chart file').toString();
  try {
    // Every scalar as a string: a version such as 1.10 is no number.
    const { dependencies } = parse(text, { schema: 'failsafe', uniqueKeys: false, logLevel: 'error' }) as { dependencies?: unknown };
    return listSchema.parse({ dependencies: Array.isArray(dependencies) ? dependencies : [] }).dependencies;
  } catch (error) {
    throw invalidChart(directory, `its ${name} cannot be read`, error instanceof z.ZodError ? z.prettifyError(error) : messageOf(error));
  }
}

/** A range would give other results from day to day, so it needs a Chart.lock. */
async function remoteOf({ name, version: range, repository }: Dependency, directory: string): Promise<RemoteChart> {
  const url = URL.canParse(repository) ? new URL(repository) : undefined;
  if (!url || !['oci:', 'https:', 'http:'].includes(url.protocol))
    throw invalidChart(directory, `its dependency ${name} is not in charts/, and has no repository URL`);
  if (url.username || url.password)
    throw invalidChart(directory, `the repository URL of its dependency ${name} has a login, which belongs in credentialsFile`);
  const isMatch = (locked: Dependency): boolean =>
    locked.name === name && locked.repository === repository && semver.satisfies(locked.version, range.replaceAll(',', ' '));
  const version = isExactVersion(range) ? range : (await dependenciesIn(directory, 'Chart.lock')).find(isMatch)?.version;
  if (version !== undefined && isExactVersion(version)) return { repository: withoutTrailingSlash(repository), chart: name, version };
  throw new SlipwayError(`the dependency ${name} of the chart ${directory} is not pinned: no Chart.lock has a version for ${range}`, {
    code: 'CHART_INVALID',
    category: 'usage',
    where: { file: join(directory, 'Chart.yaml') },
    hint: 'Write an exact version there, or run helm dependency update and keep Chart.lock.',
  });
}

export const invalidChart = (path: string, why: string, evidence?: string): SlipwayError =>
  new SlipwayError(`the chart ${path} cannot be used: ${why}`, {
    code: 'CHART_INVALID',
    category: 'usage',
    evidence,
    hint: 'A local chart is a directory or an archive, relative to the directory of the cluster file. A chart from a repository needs repository and version.',
  });
