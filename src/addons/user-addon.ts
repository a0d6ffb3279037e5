import { SlipwayError } from '../base/errors.ts';
import { identityOf, nameOf, type Manifests } from '../config/manifests.ts';
import type { LoadedChart } from './charts/chart.ts';
import type { RenderedObject } from './charts/objects.ts';
import { MANIFESTS, refOf, type ObjectSet } from './object-set.ts';

/** An add-on of the cluster file, read and rendered on the operator's machine. */
export interface UserAddon {
  set: ObjectSet;
  dependsOn: readonly string[];
  timeoutSeconds: number;
  /** Helm installs it, and the set only shows what it will consist of. */
  chart?: LoadedChart;
}

export const manifestsSet = ({ entries, digest }: Manifests): ObjectSet => ({
  ...{ name: MANIFESTS, addon: MANIFESTS, source: 'manifests' },
  ...{ entries, digest },
});

export const kustomizationSet = (name: string, { entries, digest }: Manifests): ObjectSet => ({
  ...{ name: `kustomize.${name}`, addon: name, source: 'kustomize' },
  ...{ entries, digest },
});

/** The objects of a release, in its namespace unless they name another. */
export const releaseEntries = (objects: readonly RenderedObject[], namespace: string): ObjectSet['entries'] =>
  objects.map(({ metadata, ...rest }) => {
    const object = { ...rest, metadata: { ...metadata, namespace: metadata.namespace || namespace } };
    return { object: refOf(object), json: JSON.stringify(object) };
  });

export const chartSet = ({ name, namespace, digest, objects }: LoadedChart): ObjectSet => ({
  ...{ name: `chart.${namespace}.${name}`, addon: name, source: 'chart' },
  ...{ entries: releaseEntries(objects, namespace), digest },
});

/** How plans and errors name the source. */
export const titleOf = ({ addon, source }: Pick<ObjectSet, 'addon' | 'source'>): string =>
  ({ 'built-in': addon, manifests: 'spec.addons.manifests', kustomize: `the kustomization ${addon}`, chart: `the chart ${addon}` })[source];

/** Two add-ons would overwrite each other's version of an object with every apply. Throws MANIFEST_INVALID (usage). */
export function refuseSharedObjects(sets: readonly ObjectSet[]): void {
  const owners = new Map<string, ObjectSet>();
  for (const set of sets)
    for (const { object } of set.entries) {
      const other = owners.get(identityOf(object)) ?? set;
      if (other !== set)
        throw new SlipwayError(`${nameOf(object)} is defined in both ${titleOf(other)} and ${titleOf(set)}`, {
          code: 'MANIFEST_INVALID',
          category: 'usage',
          hint: 'Keep one of the two.',
        });
      owners.set(identityOf(object), set);
    }
}
