import * as z from 'zod';
import { chartEntry, toChart, type ChartConfig } from './addon-sources.ts';
import type { CatalogEntry, ClusterNetwork, EntrySettings, RequiredValue } from './chart-catalog/entry.ts';
import { CATALOG_FIELDS, chartCatalog, type CatalogField, type CatalogOrigin } from './chart-catalog/index.ts';
import * as fields from './fields.ts';
import { valueAt } from './issues.ts';

// The fields of the catalog in spec.addons, and their expansion into ordinary charts.

const chartSettings = z.strictObject({
  version: fields.chartVersion.optional().describe('Exact chart version. Default: the one that this release of Slipway pins.'),
  values: chartEntry.shape.values.describe("Values for the chart. They override valuesFile, which overrides Slipway's defaults."),
  valuesFile: chartEntry.shape.valuesFile,
});

const commonSettings = chartSettings.extend({
  repository: fields.url.optional().describe('URL of a chart repository that mirrors the charts of the entry.'),
  ...chartEntry.pick({ dependsOn: true, credentialsFile: true, caFile: true, images: true }).shape,
  timeoutSeconds: chartEntry.shape.timeoutSeconds
    .unwrap()
    .optional()
    .describe('Time allowed for each chart to become ready. Default: 300 to 1200, depending on the entry.'),
});

/** The fields that every entry has. */
export const COMMON_SETTINGS: readonly string[] = Object.keys(commonSettings.shape);

const ownSettings = z.object({
  defaultClass: z.boolean().default(true).describe("Make its StorageClass or IngressClass the cluster's default."),
  replicas: z.int().min(1).max(20).default(3).describe('Number of copies of each new volume, each on another worker.'),
  disks: z
    .record(fields.nodeName, z.array(fields.device).min(1).describe('Paths of empty disks or partitions of this host.'))
    .default({})
    .describe('The disks to format and use, by host name, such as { w-1: [/dev/sdb] }. Required.'),
});

type Settings = z.output<typeof commonSettings> &
  Partial<EntrySettings> & { releases?: Readonly<Record<string, z.output<typeof chartSettings>>> };

function schemaOf({ summary, charts, settings = [] }: CatalogEntry): z.ZodType {
  const others = charts.slice(0, -1).map(({ release }) => release);
  const releases = z
    .partialRecord(z.enum(others), chartSettings.describe(`One of ${others.join(', ')}.`))
    .optional()
    .describe('Settings for the supporting charts of the entry, by release name.');
  const mapping = commonSettings.extend({
    ...Object.fromEntries(settings.map((name) => [name, ownSettings.shape[name]])),
    ...(others.length > 0 && { releases }),
  });
  return z.union([z.boolean(), mapping]).optional().describe(`Install ${summary}. From the chart catalog; not tested on hosts.`);
}

export const catalogFields = Object.fromEntries(CATALOG_FIELDS.map((field) => [field, schemaOf(chartCatalog[field])])) as Record<
  CatalogField,
  z.ZodOptional<z.ZodType<boolean | Settings, boolean | Partial<Settings>>>
>;

interface Expansion {
  network: ClusterNetwork;
  resolvePath: (path: string) => string;
}

/** The charts of the enabled entries. */
export function catalogCharts(addons: Partial<Record<CatalogField, boolean | Settings | undefined>>, expansion: Expansion): ChartConfig[] {
  return CATALOG_FIELDS.flatMap((field) => {
    const written = addons[field];
    return written ? chartsOf(field, written === true ? commonSettings.parse({}) : written, expansion) : [];
  });
}

function chartsOf(field: CatalogField, settings: Settings, { network, resolvePath }: Expansion): ChartConfig[] {
  const entry = chartCatalog[field];
  const own = ownSettings.parse(settings);
  return entry.charts.map(({ release, chart, required, ready, confirmUninstall, ...source }, index) => {
    const previous = entry.charts[index - 1];
    const isMain = index === entry.charts.length - 1;
    const given = isMain ? settings : settings.releases?.[release];
    const pinned = source.version ?? entry.version;
    const version = given?.version ?? source.version ?? settings.version ?? pinned;
    const written = {
      name: release,
      namespace: entry.namespace,
      repository: settings.repository ?? source.repository,
      chart,
      version,
      values: given?.values ?? {},
      valuesFile: given?.valuesFile,
      credentialsFile: settings.credentialsFile,
      caFile: settings.caFile,
      dependsOn: previous ? [previous.release] : settings.dependsOn,
      timeoutSeconds: settings.timeoutSeconds ?? entry.timeoutSeconds ?? chartEntry.shape.timeoutSeconds.parse(undefined),
      // Another version starts other images.
      images: [...(version === pinned ? (source.images ?? []) : []), ...(isMain ? settings.images : [])],
    };
    const catalog: CatalogOrigin = {
      field,
      defaults: source.values?.({ ...own, network }) ?? {},
      prerequisites: isMain ? entry.prerequisites?.(own) : undefined,
      isDefaultStorage: isMain && entry.providesStorage === true && own.defaultClass,
      ...(entry.privileged && { privileged: true }),
      ...(required && { required }),
      ...(ready && { ready }),
      ...(confirmUninstall && { confirmUninstall }),
    };
    return { ...toChart(written, resolvePath), catalog };
  });
}

/** The first required value that is empty. `documents` are the user's values, of which later ones override earlier ones. */
export function missingValue({ required = [], defaults }: CatalogOrigin, documents: readonly unknown[]): RequiredValue | undefined {
  const isSet = (path: string): boolean => {
    const value = [defaults, ...documents].map((document) => valueAt(document, path.split('.'))).findLast((one) => one !== undefined);
    return Array.isArray(value) ? value.length > 0 : Boolean(value);
  };
  return required.find(({ anyOf }) => !anyOf.some(isSet));
}
