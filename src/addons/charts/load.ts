import { readFile, stat } from 'node:fs/promises';
import { parse } from 'yaml';
import * as z from 'zod';
import { sha256Of } from '../../base/digest.ts';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { size } from '../../base/words.ts';
import type { ChartConfig } from '../../config/addon-sources.ts';
import { missingValue } from '../../config/catalog-charts.ts';
import { readNamedFile } from './access.ts';
import type { LoadedChart } from './chart.ts';
import { hooksAmong } from './hooks.ts';
import { imagesOf, objectsIn } from './objects.ts';
import { digestOfPackage, invalidChart, packageChart } from './package.ts';
import { fetchChart, type ChartFetching } from './pull.ts';
import { withHelm, type SourceTools } from './tools.ts';
import { canonical, evidenceOf, valuesOf, withDefaults, type Values } from './values.ts';

const MAX_ARCHIVE_BYTES = 20 * 2 ** 20;

const metadataSchema = z.object({ name: z.string(), version: z.string() });

/**
 * Fetches or packages a chart, reads its values and renders it, all on the operator's machine. Needs no network when the cache has helm and the pinned
 * chart. Throws CHART_INVALID, ADDON_FILE_UNREADABLE, MANIFEST_INVALID (usage), CHART_UNAVAILABLE (unreachable), and as the artifact store does:
 * ARTIFACT_LOCK_MISMATCH if the repository has other bytes than cluster.lock pins.
 */
export async function loadChart(config: ChartConfig, tools: SourceTools): Promise<LoadedChart> {
  const { name, namespace, timeoutSeconds, source, catalog } = config;
  const values = readValues(config);
  const label = 'path' in source ? source.path : `${source.chart} ${source.version}`;
  return withHelm(tools, async (helm) => {
    const fetching = { tools, helm, access: config };
    const { path, digest } = 'path' in source ? await localArchive(source.path, fetching) : { path: await fetchChart(source, fetching) };
    if ((await stat(path)).size > MAX_ARCHIVE_BYTES) throw invalidChart(label, `it is larger than ${size(MAX_ARCHIVE_BYTES)}`);
    const shown = await helm.run(['show', 'chart', path]);
    if (shown.failed) throw invalidChart(label, 'it is not a chart archive', evidenceOf(shown.stderr));
    const archive = await readFile(path);
    return {
      name,
      namespace,
      timeoutSeconds,
      ...(catalog && { catalog }),
      chart: metadataSchema.parse(parse(shown.stdout, { schema: 'failsafe' })),
      digest: sha256Of(`${digest ?? sha256Of(archive)}\n${canonical(values)}`),
      archive,
      values,
      ...(await render(config, { path, values }, fetching)),
    };
  });
}

/** Throws CHART_INVALID and ADDON_FILE_UNREADABLE (usage). */
export function readValues({ values: inline, valuesFile, catalog }: ChartConfig): Values {
  const file = valuesFile === undefined ? undefined : { path: valuesFile, text: readNamedFile(valuesFile, 'valuesFile').toString() };
  const values = valuesOf(inline, file);
  if (!catalog) return values;
  const missing = missingValue(catalog, values.documents);
  if (!missing) return withDefaults(catalog.defaults, values);
  throw new SlipwayError(`spec.addons.${catalog.field} needs ${missing.what}`, {
    code: 'CHART_INVALID',
    category: 'usage',
    where: file ? { file: file.path } : {},
    hint: missing.hint,
  });
}

/** `digest` is that of a directory's files. */
async function localArchive(path: string, fetching: ChartFetching): Promise<{ path: string; digest?: string }> {
  const stats = await stat(path).catch((error: unknown) => {
    throw invalidChart(path, messageOf(error));
  });
  if (stats.isFile()) return { path };
  if (!stats.isDirectory()) throw invalidChart(path, 'it is not a regular file');
  const archive = await packageChart(path, fetching);
  return { path: archive, digest: await digestOfPackage(archive, fetching) };
}

const CRD_FILE = /^[^/]+(?:\/charts\/[^/]+)*\/crds\//;

async function render(
  { name, namespace, images, catalog }: ChartConfig,
  { path, values }: { path: string; values: Values },
  { helm, tools }: ChartFetching,
): Promise<Pick<LoadedChart, 'objects' | 'hooks' | 'crds' | 'images'>> {
  const flags = [`--namespace=${namespace}`, `--kube-version=${tools.kubernetesVersion}`, '--include-crds', '--skip-tests', '--values=-'];
  const { failed, stdout, stderr } = await helm.run(['template', name, path, ...flags], values.text);
  if (failed)
    throw new SlipwayError(`the chart of ${name} cannot be rendered`, {
      code: 'CHART_INVALID',
      category: 'usage',
      evidence: evidenceOf(stderr, values),
      hint: `Check values and valuesFile of ${name} in spec.addons.${catalog?.field ?? 'charts'}.`,
    });
  // Helm starts the output of each file with a comment that names it.
  const files = stdout.split(/^---\n# Source: /m).slice(1);
  const parsed = files.map((text) => ({
    isCrd: CRD_FILE.test(text.slice(0, text.indexOf('\n'))),
    objects: objectsIn(`# ${text}`, `the chart of ${name}`),
  }));
  const templated = parsed.flatMap(({ isCrd, objects }) => (isCrd ? [] : objects));
  return {
    objects: templated.filter(({ metadata }) => metadata.annotations?.['helm.sh/hook'] === undefined),
    hooks: hooksAmong(templated),
    crds: parsed.flatMap(({ isCrd, objects }) => (isCrd ? objects : [])),
    images: [...new Set([...imagesOf(templated), ...images])],
  };
}
