import { parseAllDocuments } from 'yaml';
import { oncePerText } from '../base/once.ts';
import type { ManifestEntry, ManifestObject, WrittenObject } from '../config/manifests.ts';
import type { Kube } from '../kube/client.ts';
import type { KubeObjects } from '../kube/batches.ts';

export const SOURCES = ['built-in', 'manifests', 'kustomize', 'chart'] as const;
export type SourceKind = (typeof SOURCES)[number];

/** What every source of an add-on is rendered to: objects that are applied, rolled back and pruned together, and have one inventory. */
export interface ObjectSet {
  /** Names its inventory and its steps, so it must not change between releases. */
  name: string;
  /** The add-on that it belongs to. A built-in add-on has one set for each of its templates. */
  addon: string;
  source: SourceKind;
  /** May hold secrets. */
  entries: readonly ManifestEntry[];
  /** Changes whenever the objects must be applied again. */
  digest: string;
}

/** The name of the set of spec.addons.manifests. */
export const MANIFESTS = 'manifests';

/** The user's sets share one field manager, so that an object can move between them without leaving fields behind. */
export const fieldManagerOf = ({ name, source }: Pick<ObjectSet, 'name' | 'source'>): string =>
  `slipway-${source === 'built-in' ? name : MANIFESTS}`;

/** The cluster, through one control plane. */
export interface ClusterApi {
  kube: Kube;
  objects: KubeObjects;
}

/** The same for work that waits. */
export interface Session extends ClusterApi {
  progress(text: string): void;
  /** Polls until the condition holds, and returns false if the time runs out first. Failed requests are repeated. */
  waitUntil(seconds: number, condition: () => Promise<boolean>): Promise<boolean>;
}

export const refOf = ({ apiVersion, kind, metadata: { namespace, name } }: WrittenObject): ManifestObject => ({
  apiVersion,
  kind,
  ...(namespace === undefined ? {} : { namespace }),
  name,
});

/** The objects of a rendered template. The user's files are read by parseManifests, which checks them. */
export const entriesIn = oncePerText((text): readonly ManifestEntry[] =>
  parseAllDocuments(text)
    .map((document) => document.toJS() as WrittenObject | null)
    .filter((object) => object !== null)
    .map((object) => ({ object: refOf(object), json: JSON.stringify(object) })),
);
