import { readFileSync } from 'node:fs';
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { helmFor, kubectlFor } from '../../src/addons/charts/tools.ts';
import type { Source } from '../../src/artifacts/source.ts';
import { createStore } from '../../src/artifacts/store.ts';
import { packageRoot } from '../../src/base/package-root.ts';
import type { Cluster } from '../../src/config/cluster.ts';
import { parseCluster } from '../../src/config/parse.ts';
import { binaryOf } from './binaries.ts';
import { NEW } from './versions.ts';

export async function writeFiles(directory: string, files: Readonly<Record<string, string>>): Promise<string> {
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(directory, name)), { recursive: true });
    await writeFile(join(directory, name), text);
  }
  return directory;
}

export const chartYaml = (name: string, version: string, more: object = {}): string =>
  stringify({ apiVersion: 'v2', name, version, ...more });

/** A cluster file in `directory` with these add-ons. */
export function clusterWith(directory: string, addons: object, more: object = {}): Cluster {
  const spec = { kubernetes: { version: NEW }, hosts: [{ address: '192.0.2.1', roles: ['control-plane', 'worker'] }], addons, ...more };
  return parseCluster(stringify({ spec }), join(directory, 'cluster.yaml')).cluster;
}

/** Makes a cache that has only helm and kubectl, and pins them in the directory's cluster.lock. Returns the environment that selects it. */
export async function cacheWithPrograms(directory: string, name = 'cache'): Promise<Record<string, string | undefined>> {
  const source: Source = {
    identify: () => Promise.resolve({ source: 'go:copy', recipe: 'copy' }),
    async fetch(wanted, { directory: work, deliver }) {
      for (const { artifact } of wanted) {
        await copyFile(await binaryOf(artifact.name, NEW), join(work, artifact.name));
        await deliver({ artifact, source: 'go:copy', files: { [artifact.name]: join(work, artifact.name) } });
      }
    },
  };
  const machine = { kubernetesVersion: NEW, platform: process };
  const store = createStore({ cacheDirectory: join(directory, name, 'slipway'), source, lockPath: join(directory, 'cluster.lock') });
  await store.resolve([helmFor(machine), kubectlFor(machine)]);
  return { PATH: process.env['PATH'], XDG_CACHE_HOME: join(directory, name) };
}

const lamps = (fields: readonly string[]): string =>
  stringify({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'lamps.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { kind: 'Lamp', plural: 'lamps', singular: 'lamp' },
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          schema: {
            openAPIV3Schema: {
              type: 'object',
              properties: { spec: { type: 'object', properties: Object.fromEntries(fields.map((field) => [field, { type: 'integer' }])) } },
            },
          },
        },
      ],
    },
  });

const template = (name: string): string => readFileSync(join(packageRoot(), `test/fixtures/shop-chart/${name}.yaml`), 'utf8');

/** The dependency of the shop. */
export const TILL = {
  'Chart.yaml': chartYaml('till', '0.3.0'),
  'templates/till.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: till }\n',
};

/**
 * A chart with a CRD, custom resources, a random value, hooks and a vendored dependency. From 2.0.0 its CRD has one more field, which its templates use.
 * With the value `image`, an image of CoreDNS, it also has a Deployment, and a Job as a hook. With `idleImage` it has a pod of that image.
 */
export function shopChart(version: '1.0.0' | '2.0.0'): Record<string, string> {
  const fields = version === '1.0.0' ? ['watts'] : ['watts', 'lumens'];
  return {
    'Chart.yaml': chartYaml('shop', version, { dependencies: [{ name: 'till', version: '0.3.0' }] }),
    'values.yaml': stringify({ greeting: 'hello', lamps: ['desk'], port: 80, image: '', flag: '-dns.port=1053' }),
    ...Object.fromEntries(Object.entries(TILL).map(([name, text]) => [`charts/till/${name}`, text])),
    'crds/lamps.yaml': lamps(fields),
    'templates/shop.yaml': template('shop'),
    'templates/idle.yaml': template('idle'),
    'templates/pods.yaml': template('pods'),
  };
}
