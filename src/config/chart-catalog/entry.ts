/** How plans and `slipway addons list` mark the releases of the catalog. */
export const NOT_TESTED = 'not tested on hosts';

export type ChartValues = Readonly<Record<string, unknown>>;

/** Software that one field of spec.addons installs from its upstream charts. */
export interface CatalogEntry {
  /** Follows "Install" in the description of its field. */
  summary: string;
  namespace: string;
  /** Its pods need the Pod Security level `privileged`. */
  privileged?: true;
  /** The pinned version of the charts that have none of their own. */
  version: string;
  /** Installed in this order. The entry's `values` and `valuesFile` go to the last one. */
  charts: readonly CatalogChart[];
  /** Its fields besides those of every entry. */
  settings?: readonly (keyof EntrySettings)[];
  /** Default: that of other charts. */
  timeoutSeconds?: number;
  /** It creates a StorageClass. */
  providesStorage?: true;
  /** Its volumes cannot be used without it, so it is removed only with --delete-data. */
  servesVolumes?: true;
  prerequisites?(settings: EntrySettings): Prerequisites;
}

export interface EntrySettings {
  defaultClass: boolean;
  replicas: number;
  /** Device paths by host name. */
  disks: Readonly<Record<string, readonly string[]>>;
}

export type ClusterNetwork = Readonly<Record<'clusterDomain' | 'podCidr' | 'serviceCidr', string>>;

export interface CatalogChart {
  /** Names the Helm release and its inventory, so it must not change. */
  release: string;
  repository: string;
  chart: string;
  version?: string;
  /** Slipway's defaults, which the user's values override. */
  values?(input: EntrySettings & { network: ClusterNetwork }): ChartValues;
  required?: readonly RequiredValue[];
  /** The images that the pinned version starts later, for bundles. */
  images?: readonly string[];
  ready?: readonly ReadyRule[];
  /** Its delete hook destroys data once this object has been patched. The hook runs only with --delete-data. */
  confirmUninstall?: { apiVersion: string; plural: string; name: string; patch: object };
}

/** A value without which the chart is unsafe or useless. */
export interface RequiredValue {
  /** Dotted paths. One of them must be set. */
  anyOf: readonly string[];
  /** Follows "needs". */
  what: string;
  hint: string;
}

/** When a custom resource is ready. Helm waits only for workloads and standard conditions. */
export interface ReadyRule {
  kind: string;
  /** A dotted path in the object. */
  field: string;
  values: readonly string[];
}

/** What the workers must have. Slipway checks these and installs none of them. */
export interface Prerequisites {
  workers?: number;
  commands?: readonly string[];
  kernelModules?: readonly string[];
  /** Each must be running or socket-activated. */
  services?: readonly string[];
  /** What to do about a missing command, module or service. */
  hint?: string;
  /** Empty disks by host name, on at least `workers` hosts. `signature` marks those that an earlier installation has prepared. */
  disks?: { byHost: EntrySettings['disks']; signature: string };
}
