import * as z from 'zod';
import type { CatalogOrigin } from './chart-catalog/index.ts';
import * as fields from './fields.ts';

/** Built-in add-ons, by the names that `dependsOn` uses for them. */
export const RESERVED_ADDON_NAMES: readonly string[] = ['cluster', 'coredns', 'metrics-server', 'manifests'];

/** A chart in a repository or a registry. */
export interface RemoteChart {
  /** `https://charts.example.com` or `oci://registry.example.com/charts`, without a trailing slash. */
  repository: string;
  chart: string;
  version: string;
}

/** Files that give access to private repositories and registries. They are read only when something must be downloaded. */
export interface RegistryAccess {
  credentialsFile?: string | undefined;
  caFile?: string | undefined;
}

interface AddonEntry extends RegistryAccess {
  /** Unique among all add-ons. */
  name: string;
  dependsOn: readonly string[];
  timeoutSeconds: number;
  /** Images to bundle that do not appear in the rendered objects. */
  images: readonly string[];
}

/** An entry of spec.addons.charts, or a chart of a catalog entry. Paths are absolute. */
export interface ChartConfig extends AddonEntry {
  namespace: string;
  /** `path` is a directory or an archive. */
  source: RemoteChart | { path: string };
  /** May hold secrets. They override those of `valuesFile`. */
  values: Readonly<Record<string, unknown>>;
  valuesFile?: string | undefined;
  catalog?: CatalogOrigin;
}

/** An entry of spec.addons.kustomize. Paths are absolute. */
export interface KustomizationConfig extends AddonEntry {
  path: string;
}

const common = {
  dependsOn: z
    .array(fields.addonName)
    .default([])
    .describe(`Add-ons that must be ready first: names of charts and kustomizations, or ${RESERVED_ADDON_NAMES.join(', ')}.`),
  timeoutSeconds: z
    .int()
    .min(10)
    .max(7200)
    .default(300)
    .describe('Time allowed for the objects to become ready, and for each hook of a chart. A change that takes longer is rolled back.'),
  credentialsFile: fields.path
    .optional()
    .describe(
      'Logins for private chart repositories and registries, in the format that docker login writes. Used only on this machine. Relative to the directory of this file.',
    ),
  caFile: fields.path
    .optional()
    .describe('CA certificate (PEM) for verifying those repositories and registries. Relative to the directory of this file.'),
  images: z
    .array(fields.imageReference)
    .default([])
    .describe(
      'Additional images for air-gap bundles, such as those that an operator starts. The images of rendered pods are always included.',
    ),
};

export const chartEntry = z.strictObject({
  name: fields.addonName.describe('Name of the Helm release.'),
  namespace: fields.namespace.default('default').describe('Namespace of the release. It is created if it does not exist.'),
  chart: fields.path.describe(
    'A chart directory or archive (relative to the directory of this file), oci://REGISTRY/PATH/NAME, or the name of a chart in repository.',
  ),
  repository: fields.url.optional().describe('URL of the chart repository.'),
  version: fields.chartVersion.optional().describe('Exact version of a chart from a repository or a registry.'),
  values: z
    .record(z.string(), z.unknown().describe('A value of the chart.'))
    .default({})
    .describe('Values for the chart. They override those of valuesFile.'),
  valuesFile: fields.path.optional().describe('YAML file with values for the chart. Relative to the directory of this file.'),
  ...common,
});

const kustomization = z.strictObject({
  path: fields.path.describe('Directory with a kustomization.yaml. Relative to the directory of this file.'),
  name: fields.addonName.optional().describe('Name of the add-on. Default: derived from path, such as overlays-prod.'),
  ...common,
});

export const kustomizeEntry = z.union([fields.path, kustomization]);

type ResolvePath = (path: string) => string;
type ChartEntry = z.output<typeof chartEntry>;

export function toChart({ chart, repository, version, valuesFile, ...entry }: ChartEntry, resolvePath: ResolvePath): ChartConfig {
  return {
    ...entry,
    ...accessOf(entry, resolvePath),
    source: remoteOf({ chart, repository, version }) ?? { path: resolvePath(chart) },
    valuesFile: valuesFile && resolvePath(valuesFile),
  };
}

/** A missing version is reported by rules/addons.ts. */
function remoteOf({ chart, repository, version = '' }: Pick<ChartEntry, 'chart' | 'repository' | 'version'>): RemoteChart | undefined {
  if (repository !== undefined) return { repository: withoutTrailingSlash(repository), chart, version };
  if (!chart.startsWith('oci://')) return undefined;
  const slash = chart.lastIndexOf('/');
  return { repository: chart.slice(0, slash), chart: chart.slice(slash + 1), version };
}

export const withoutTrailingSlash = (url: string): string => url.replace(/(?<!\/)\/+$/, '');

export function toKustomization(written: z.output<typeof kustomizeEntry>, resolvePath: ResolvePath): KustomizationConfig {
  const entry = typeof written === 'string' ? kustomization.parse({ path: written }) : written;
  return { ...entry, ...accessOf(entry, resolvePath), name: entry.name ?? nameFromPath(entry.path), path: resolvePath(entry.path) };
}

/** Derived from the path as written, so that the name is the same in every checkout. */
function nameFromPath(path: string): string {
  const words = path.toLowerCase().match(/[a-z0-9]+/g) ?? ['kustomization'];
  return words.join('-').slice(-53).replace(/^-/, '');
}

const accessOf = ({ credentialsFile, caFile }: RegistryAccess, resolvePath: ResolvePath): RegistryAccess => ({
  credentialsFile: credentialsFile && resolvePath(credentialsFile),
  caFile: caFile && resolvePath(caFile),
});
