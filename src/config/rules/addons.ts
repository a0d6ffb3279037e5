import { RESERVED_ADDON_NAMES, type RegistryAccess } from '../addon-sources.ts';
import { missingValue } from '../catalog-charts.ts';
import { CATALOG_FIELDS } from '../chart-catalog/index.ts';
import type { Cluster } from '../cluster.ts';
import type { Path, Problem } from '../problem.ts';
import type { ClusterFile } from '../schema.ts';
import { didYouMean } from '../suggest.ts';
import type { Rule } from './rule.ts';

const CATALOG = CATALOG_FIELDS.map((field) => `addons.${field}`);
const ALL_SOURCES = ['addons.charts', 'addons.kustomize', ...CATALOG];

interface Entry {
  name: string;
  dependsOn: readonly string[];
  path: Path;
  isFromCatalog?: boolean;
}

const entriesOf = ({ addons }: Cluster): Entry[] => [
  ...addons.kustomize.map(({ name, dependsOn }, index) => ({ name, dependsOn, path: ['spec', 'addons', 'kustomize', index] })),
  ...addons.charts.map(({ name, dependsOn, catalog }, index) => ({
    name,
    dependsOn,
    path: ['spec', 'addons', ...(catalog ? [catalog.field] : ['charts', index])],
    isFromCatalog: catalog !== undefined,
  })),
];

const chartSources: Rule = {
  needs: ['addons.charts'],
  check: (_, file) =>
    file.spec.addons.charts.flatMap((entry, index) => {
      const problem = sourceProblem(entry);
      return problem ? [{ ...problem, path: ['spec', 'addons', 'charts', index, ...problem.path] }] : [];
    }),
};

function sourceProblem({
  chart,
  repository,
  version,
  credentialsFile,
}: ClusterFile['spec']['addons']['charts'][number]): Problem | undefined {
  const isOci = chart.startsWith('oci://');
  if (isOci && repository !== undefined)
    return { path: ['repository'], message: 'cannot be combined with an oci:// chart', hint: 'Remove repository.' };
  if (isOci && !/^oci:\/\/[\w.-]+(?::\d+)?(?:\/[a-z0-9][a-z0-9._-]*)+$/.test(chart))
    return {
      path: ['chart'],
      message: 'is not of the form oci://REGISTRY/PATH/NAME',
      hint: 'Put the version into version, and a login into credentialsFile.',
    };
  if (repository !== undefined && !/^\w[\w.-]*$/.test(chart))
    return {
      path: ['chart'],
      message: 'must be the plain name of a chart when repository is set',
      hint: 'Write nginx, not bitnami/nginx.',
    };
  if (!isOci && chart.includes('://'))
    return { path: ['chart'], message: 'is a URL', hint: 'Put the URL of the repository into repository, and the name of the chart here.' };
  const isRemote = isOci || repository !== undefined;
  if (isRemote && version === undefined)
    return {
      path: [],
      message: 'a chart from a repository or a registry needs a version',
      hint: 'Add an exact one, such as version: 1.4.2.',
    };
  if (!isRemote && version !== undefined)
    return {
      path: ['version'],
      message: `cannot be set for the local chart ${chart}`,
      hint: 'Remove version, or add repository if the chart comes from one.',
    };
  return unencryptedLogin({ repository, credentialsFile });
}

const unencryptedLogin = ({ repository, credentialsFile }: RegistryAccess & { repository?: string | undefined }): Problem | undefined =>
  credentialsFile !== undefined && /^http:/i.test(repository ?? '')
    ? { path: ['repository'], message: 'would receive the login unencrypted', hint: 'Use https, with caFile for a private CA.' }
    : undefined;

const catalogSources: Rule = {
  needs: [],
  check: (_, file) =>
    CATALOG_FIELDS.flatMap((field) => {
      const entry = file.spec.addons[field];
      const problem = typeof entry === 'object' ? unencryptedLogin(entry) : undefined;
      return problem ? [{ ...problem, path: ['spec', 'addons', field, ...problem.path] }] : [];
    }),
};

/** A valuesFile is not opened here, so an entry that has one is checked when its chart is loaded. */
const requiredValues: Rule = {
  needs: CATALOG,
  check: ({ addons }) =>
    addons.charts.flatMap(({ catalog, values, valuesFile }) => {
      const missing = catalog && valuesFile === undefined ? missingValue(catalog, [values]) : undefined;
      return missing ? [{ path: ['spec', 'addons', catalog!.field], message: `needs ${missing.what}`, hint: missing.hint }] : [];
    }),
};

const oneDefaultStorage: Rule = {
  needs: CATALOG,
  check({ addons }) {
    const [first, ...others] = addons.charts.flatMap(({ catalog }) => (catalog?.isDefaultStorage ? [catalog.field] : []));
    return others.map((field) => ({
      path: ['spec', 'addons', field],
      message: `addons.${first!} already provides the default StorageClass`,
      hint: 'Set defaultClass: false in one of the two.',
    }));
  },
};

const uniqueNames: Rule = {
  needs: ALL_SOURCES,
  check: (cluster) =>
    entriesOf(cluster).flatMap(({ name, path, isFromCatalog }, index, all) => {
      const hint = isFromCatalog ? 'Remove this entry or the other add-on.' : 'Set name to something else.';
      if (RESERVED_ADDON_NAMES.includes(name)) return [{ path, message: `the name ${name} belongs to a built-in add-on`, hint }];
      const isRepeated = all.findIndex((other) => other.name === name) < index;
      return isRepeated ? [{ path, message: `another add-on is already named ${name}`, hint }] : [];
    }),
};

const knownDependencies: Rule = {
  needs: ALL_SOURCES,
  check(cluster) {
    const entries = entriesOf(cluster);
    const names = [...RESERVED_ADDON_NAMES, ...entries.map(({ name }) => name)];
    return entries.flatMap(({ dependsOn, path }) =>
      dependsOn.flatMap((name, index) => {
        if (names.includes(name)) return [];
        const similar = didYouMean(name, names);
        const hint = similar ? `Did you mean ${similar}?` : `Use one of ${names.join(', ')}.`;
        return [{ path: [...path, 'dependsOn', index], message: `there is no add-on named ${name}`, hint }];
      }),
    );
  },
};

const noCycles: Rule = {
  needs: ALL_SOURCES,
  check(cluster) {
    const entries = new Map(entriesOf(cluster).map((entry) => [entry.name, entry]));
    const visited = new Set<string>();
    const visit = (name: string, trail: readonly string[]): Problem[] => {
      const entry = entries.get(name);
      if (entry && trail.includes(name)) {
        const cycle = [...trail.slice(trail.indexOf(name)), name].join(' → ');
        return [{ path: [...entry.path, 'dependsOn'], message: `the dependencies form a cycle: ${cycle}`, hint: 'Remove one of them.' }];
      }
      if (!entry || visited.has(name)) return [];
      visited.add(name);
      return [...new Set(entry.dependsOn)].flatMap((next) => visit(next, [...trail, name]));
    };
    return [...entries.keys()].flatMap((name) => visit(name, []));
  },
};

export const addonRules: readonly Rule[] = [
  chartSources,
  catalogSources,
  requiredValues,
  oneDefaultStorage,
  uniqueNames,
  knownDependencies,
  noCycles,
];
