import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import type { ChartConfig } from '../../../src/config/addon-sources.ts';
import { CATALOG_FIELDS, chartCatalog } from '../../../src/config/chart-catalog/index.ts';
import { parseCluster } from '../../../src/config/parse.ts';
import { isExactVersion, parseImage } from '../../../src/config/references.ts';
import { CONTROL, fileOf, problemsOf } from './problems.ts';

const chartsOf = (addons: string, ...rest: string[]): readonly ChartConfig[] =>
  parseCluster(fileOf([CONTROL], `addons: { ${addons} }`, ...rest), '/srv/c.yaml').cluster.addons.charts;
const problems = (line: string): string[] => problemsOf(fileOf([CONTROL], line));

describe.each(CATALOG_FIELDS)('the entry %s', (field) => {
  test('becomes pinned charts that are installed in order', () => {
    const charts = chartsOf(`${field}: { valuesFile: v.yaml }`);
    expect(charts.map(({ dependsOn }) => dependsOn)).toEqual([[], ...charts.slice(0, -1).map(({ name }) => [name])]);
    expect(charts.at(-1)!.valuesFile).toBe('/srv/v.yaml');
    for (const { source, images } of charts) {
      expect('version' in source && isExactVersion(source.version)).toBe(true);
      expect(source).toMatchObject({ repository: expect.stringMatching(/^(https|oci):\/\//) });
      expect(images.filter((image) => !parseImage(image))).toEqual([]);
    }
  });

  test('has its row in the manual', () => {
    const { charts, version, namespace, privileged } = chartCatalog[field];
    const releases = charts.map(({ release }) => `\`${release}\``).join(', ');
    expect(readFileSync(join(import.meta.dirname, '../../../docs/catalog.md'), 'utf8')).toContain(
      `| \`${field}\` | ${releases} | ${version} | \`${namespace}\`${privileged ? '*' : ''} |`,
    );
  });
});

describe('settings', () => {
  test('false installs nothing', () => {
    expect(chartsOf('certManager: false')).toEqual([]);
  });

  test('values go to the last chart, and those under releases to the others', () => {
    expect(chartsOf('istio: { values: { a: 1 }, releases: { istio-base: { values: { b: 2 } } } }').map(({ values }) => values)).toEqual([
      { b: 2 },
      { a: 1 },
    ]);
  });

  test('a version spares charts with their own, and drops the images of the pinned one', () => {
    const charts = chartsOf('rookCeph: { version: v1.21.4, disks: { a: [/dev/sdb] }, images: [example.com/ceph:1] }');
    expect(charts.map(({ source }) => 'version' in source && source.version)).toEqual(['v1.21.4', '1.1.1', 'v1.21.4']);
    expect(charts.at(-1)!.images).toEqual(['example.com/ceph:1']);
  });

  test('the meshes get the cluster’s domain and networks', () => {
    const charts = chartsOf('istio: true, linkerd: { valuesFile: v.yaml }', 'network: { clusterDomain: corp.test, podCidr: 10.8.0.0/16 }');
    expect(Object.fromEntries(charts.map(({ name, catalog }) => [name, catalog!.defaults]))).toMatchObject({
      istio: { global: { proxy: { clusterDomain: 'corp.test' } } },
      linkerd: { clusterDomain: 'corp.test', clusterNetworks: '10.8.0.0/16,10.96.0.0/16' },
    });
  });

  test('Ceph gets only the named disks', () => {
    expect(chartsOf('rookCeph: { disks: { a: [/dev/sdb] } }').at(-1)!.catalog!.defaults['cephClusterSpec']).toEqual({
      storage: { useAllNodes: false, useAllDevices: false, nodes: [{ name: 'a', devices: [{ name: '/dev/sdb' }] }] },
    });
  });

  test('a chart may depend on an entry', () => {
    expect(chartsOf('certManager: true, charts: [{ name: shop, chart: shop, dependsOn: [cert-manager] }]')).toHaveLength(2);
  });

  test.each([
    ['grafana: true', 'spec.addons.grafana: needs a password'],
    ['fluentBit: { values: { config: { pipeline: { outputs: [] } } } }', 'needs a destination for the logs'],
    ['rookCeph: true', 'needs the disks that it may format'],
    ['rookCeph: { disks: { a: [sdb] } }', 'is not the path of a device'],
    ['linkerd: true', 'needs the value identityTrustAnchorsPEM'],
    ['longhorn: true, openebs: true', 'spec.addons.openebs: addons.longhorn already provides the default StorageClass'],
    ['headlamp: true, charts: [{ name: headlamp, chart: x }]', 'spec.addons.headlamp: another add-on is already named headlamp'],
    ['headlamp: { dependsOn: [shop] }', 'spec.addons.headlamp.dependsOn[0]: there is no add-on named shop'],
    ['headlamp: { replicas: 2 }', 'there is no field "replicas" here'],
    ['headlamp: { repository: "http://example.com", credentialsFile: a.json }', 'would receive the login unencrypted'],
    ['istio: { releases: { istio-bsae: {} } }', 'Did you mean istio-base?'],
    ['cert-manager: true', 'Did you mean certManager?'],
  ])('%s is refused', (addons, text) => {
    expect(problems(`addons: { ${addons} }`)).toEqual([expect.stringContaining(text)]);
  });
});

describe('retired software', () => {
  test.each([
    ['network: { provider: weave }', /Weave Net is not supported.*flannel/],
    ['network: { weave: {} }', /Weave Net/],
    ['addons: { weave-net: true }', /Weave Net/],
    ['addons: { ingressNginx: true }', /ingress-nginx is not supported.*haproxyIngress/],
    ['addons: { ingress: nginx }', /ingress-nginx/],
    ['addons: { kubernetes-dashboard: true }', /Kubernetes Dashboard is not supported.*headlamp/],
    ['addons: [dashboard]', /Kubernetes Dashboard/],
    ['addons: { storage: { glusterfs: {} } }', /GlusterFS is not supported.*rookCeph/],
  ])('%s is refused with the reason and the successor', (line, text) => {
    expect(problems(line)).toEqual([expect.stringMatching(text)]);
  });

  test('is accepted as a chart of the user’s, and not seen in the names of files', () => {
    expect(chartsOf('charts: [{ name: ingress-nginx, chart: ingress-nginx }]')).toHaveLength(1);
    expect(problems('addons: { manifests: dashboard }')).toEqual([expect.stringContaining('is not a list')]);
  });
});
