import type { ChartConfig } from '../../config/addon-sources.ts';
import type { Hooks } from './hooks.ts';
import type { RenderedObject } from './objects.ts';
import type { Values } from './values.ts';

/** Identifies a Helm release. */
export interface ReleaseId {
  name: string;
  namespace: string;
}

/** An entry of spec.addons.charts, ready to install. Values and objects may hold secrets: keep them out of plans and logs. */
export interface LoadedChart extends ReleaseId, Pick<ChartConfig, 'timeoutSeconds' | 'catalog'> {
  /** Name and version from Chart.yaml. */
  chart: { name: string; version: string };
  /**
   * Of the chart's files and the values, not of the rendered objects, which may be random. The release is up to date when its `digest` is equal and its
   * status is `deployed`.
   */
  digest: string;
  /** The packaged chart with its dependencies. */
  archive: Buffer;
  values: Values;
  /**
   * What the release will consist of, without hooks and `crds`. Rendered without a cluster, so it is for display: `lookup`, `.Capabilities.APIVersions` and
   * random functions can give other results when the chart is installed.
   */
  objects: readonly RenderedObject[];
  /** Rendered like `objects`. */
  hooks?: Hooks;
  /** The contents of the chart's crds/ directories. They are applied on every change, are not part of the release, and are never deleted. */
  crds: readonly RenderedObject[];
  /** Of the objects and the hooks, and the entry's own `images`. */
  images: readonly string[];
}
