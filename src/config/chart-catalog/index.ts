import { argoCd } from './argo-cd.ts';
import { certManager } from './cert-manager.ts';
import { elasticsearch } from './elasticsearch.ts';
import type { CatalogChart, CatalogEntry, ChartValues, Prerequisites } from './entry.ts';
import { fluentBit } from './fluent-bit.ts';
import { grafana } from './grafana.ts';
import { haproxyIngress } from './haproxy-ingress.ts';
import { headlamp } from './headlamp.ts';
import { istio } from './istio.ts';
import { linkerd } from './linkerd.ts';
import { longhorn } from './longhorn.ts';
import { openebs } from './openebs.ts';
import { rookCeph } from './rook-ceph.ts';

/** The entries by their field in spec.addons. Inventories store these names. */
export const chartCatalog = {
  certManager,
  haproxyIngress,
  longhorn,
  openebs,
  rookCeph,
  grafana,
  headlamp,
  fluentBit,
  elasticsearch,
  istio,
  linkerd,
  argoCd,
} as const;

export type CatalogField = keyof typeof chartCatalog;

export const CATALOG_FIELDS = Object.keys(chartCatalog) as readonly CatalogField[];

/** What a chart has from its catalog entry. */
export interface CatalogOrigin extends Pick<CatalogChart, 'required' | 'ready' | 'confirmUninstall'>, Pick<CatalogEntry, 'privileged'> {
  field: CatalogField;
  /** Overridden by `valuesFile` and `values`. */
  defaults: ChartValues;
  /** Set on the entry's last chart. */
  prerequisites?: Prerequisites | undefined;
  /** The entry creates the default StorageClass. */
  isDefaultStorage: boolean;
}

/** The entry that an inventory names. Undefined for other charts. */
export const catalogEntry = (field: string | undefined): CatalogEntry | undefined =>
  Object.entries(chartCatalog).find(([name]) => name === field)?.[1];
