import { describe, expect, test } from '@jest/globals';
import type { SlipwayErrors } from '../../../src/base/errors.ts';
import type { Cluster } from '../../../src/config/cluster.ts';
import { parseCluster } from '../../../src/config/parse.ts';
import { parseImage } from '../../../src/config/references.ts';

const addonsOf = (addons: string): Cluster['addons'] =>
  parseCluster(`spec:\n  hosts: [{ address: 192.0.2.1, roles: [control-plane, worker] }]\n  addons: ${addons}\n`, '/srv/prod/cluster.yaml')
    .cluster.addons;

function problemsOf(addons: string): string[] {
  try {
    addonsOf(addons);
    return [];
  } catch (error) {
    return (error as SlipwayErrors).errors.map(({ message }) => message);
  }
}

describe('the cluster file', () => {
  test('opens without the files that its charts name, as the copy in a backup must', () => {
    const [chart] = addonsOf(
      '{ charts: [{ name: shop, chart: charts/shop, valuesFile: v.yaml, credentialsFile: a.json, caFile: /ca.pem }] }',
    ).charts;
    expect(chart).toEqual({
      name: 'shop',
      namespace: 'default',
      source: { path: '/srv/prod/charts/shop' },
      values: {},
      valuesFile: '/srv/prod/v.yaml',
      credentialsFile: '/srv/prod/a.json',
      caFile: '/ca.pem',
      dependsOn: [],
      images: [],
      timeoutSeconds: 300,
    });
  });

  test.each([
    ['chart: "oci://example.com:5000/a/web"', 'oci://example.com:5000/a'],
    ['chart: web, repository: "https://example.com/a/"', 'https://example.com/a'],
  ])('takes the remote chart %s', (fields, repository) => {
    const [chart] = addonsOf(`{ charts: [{ name: a, version: v1.2.3+4, ${fields} }] }`).charts;
    expect(chart!.source).toEqual({ repository, chart: 'web', version: 'v1.2.3+4' });
  });

  test('names a kustomization after its path as written', () => {
    expect(
      addonsOf('{ kustomize: [./overlays/Prod/, ., { path: x, name: y, dependsOn: [coredns, overlays-prod] }] }').kustomize,
    ).toMatchObject([
      { name: 'overlays-prod', path: '/srv/prod/overlays/Prod' },
      { name: 'kustomization', path: '/srv/prod' },
      { name: 'y', dependsOn: ['coredns', 'overlays-prod'] },
    ]);
  });

  test.each([
    ['name: a, chart: "oci://example.com/web"', /needs a version/],
    ['name: a, chart: "oci://example.com/web:1.0.0", version: 1.0.0', /oci:\/\/REGISTRY/],
    ['name: a, chart: "oci://example.com/web", version: ^1.0.0', /not an exact chart version/],
    ['name: a, chart: "oci://example.com/web", repository: "https://example.com", version: 1.0.0', /cannot be combined/],
    ['name: a, chart: bitnami/web, repository: "https://example.com", version: 1.0.0', /plain name/],
    ['name: a, chart: "https://example.com/web-1.0.0.tgz"', /is a URL/],
    ['name: a, chart: web, version: 1.0.0', /local chart web/],
    ['name: a, chart: web, repository: "http://example.com", version: 1.0.0, credentialsFile: a', /unencrypted/],
    ['name: My_Shop, chart: web', /My_Shop/],
    [`name: ${'a'.repeat(54)}, chart: web`, /longer than 53/],
    ['name: coredns, chart: web', /built-in/],
    ['name: base, chart: web', /already named base/],
    ['name: a, chart: web, dependsOn: [bass]', /no add-on named bass/],
    ['name: a, chart: web, dependsOn: [b] }, { name: b, chart: web, dependsOn: [base, a]', /cycle: a → b → a/],
    ['name: a, chart: web, images: ["not an image"]', /not an image reference/],
    ['name: a, chart: web, values: [1]', /values/],
  ])('refuses the chart %s', (fields, message) => {
    expect(problemsOf(`{ kustomize: [base], charts: [{ ${fields} }] }`)).toEqual([expect.stringMatching(message)]);
  });
});

const DIGEST = `sha256:${'a'.repeat(64)}`;

test.each([
  ['nginx', 'docker.io/library/nginx:latest'],
  ['bitnami/nginx:1.2', 'docker.io/bitnami/nginx:1.2'],
  ['index.docker.io/nginx:1', 'docker.io/library/nginx:1'],
  ['localhost/web:1', 'localhost/web:1'],
  ['127.0.0.1:5000/a/b:1', '127.0.0.1:5000/a/b:1'],
  [`ghcr.io/a/b:1@${DIGEST}`, `ghcr.io/a/b@${DIGEST}`],
  ['example.com/a/../b', undefined],
  ['example.com/Web', undefined],
  ['web:', undefined],
])('a runtime knows the image %s as %s', (text, reference) => {
  expect(parseImage(text)?.reference).toBe(reference);
});
