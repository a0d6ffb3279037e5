import { describe, expect, test } from '@jest/globals';
import { imagesOf, objectsIn, without } from '../../../src/addons/charts/objects.ts';
import { canonical, evidenceOf, valuesOf } from '../../../src/addons/charts/values.ts';
import { chartArtifact, imageArtifact } from '../../../src/artifacts/addon-artifacts.ts';
import { recipeOf } from '../../../src/artifacts/go/recipes.ts';
import { formatLock, parseLock } from '../../../src/artifacts/lock-file.ts';
import { operatorProgram } from '../../../src/artifacts/platform.ts';
import { publishedAt } from '../../../src/artifacts/release/layout.ts';
import { parseImage } from '../../../src/config/references.ts';

describe('values', () => {
  const of = (text: string, inline: object = {}): string => canonical(valuesOf(inline, { path: 'values.yaml', text }));

  test('are equal whatever their comments, layout and key order', () => {
    expect(of('# note\na: 1\nb: { c: x }\n', { y: 1, z: 2 })).toBe(of('b:\n  c: "x"\na: 1', { z: 2, y: 1 }));
  });

  test('differ where Helm reads them differently', () => {
    expect(of('a: yes')).not.toBe(of('a: "yes"'));
  });

  test.each(['a: 1\nsecret: "hunter2', '- hunter2', 'a: *hunter2'])('are refused without being quoted: %j', (text) => {
    expect(() => of(text)).toThrow(expect.objectContaining({ code: 'CHART_INVALID', message: expect.not.stringContaining('hunter2') }));
  });

  test('are removed from Helm’s errors, also in base64', () => {
    const values = valuesOf({ users: [{ pin: 'hunter2' }] }, { path: 'values.yaml', text: 'key: swordfish' });
    expect(evidenceOf(`invalid "hunter2" and ${btoa('swordfish')}`, values)).toBe('invalid "***" and ***');
  });
});

describe('rendered objects', () => {
  const objects = objectsIn(
    `# only a comment
---
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: ConfigMap, metadata: { name: a }, data: { image: no-image } }
  - { apiVersion: example.com/v1, kind: Database, metadata: { name: b, namespace: other }, spec: { image: "db:1" } }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: c, annotations: null }
spec: { jobTemplate: { spec: { template: { spec: { initContainers: [{ image: init }], containers: [{ image: web }, { image: web }] } } } } }
`,
    'the chart',
  );

  test('have the images of pod templates and custom resources', () => {
    expect(imagesOf(objects)).toEqual(['db:1', 'init', 'web']);
  });

  test('are the same with or without the namespace of the release, and in any version of their API', () => {
    const others = [
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', namespace: 'shop' } },
      { apiVersion: 'example.com/v1', kind: 'Database', metadata: { name: 'b' } },
      { apiVersion: 'batch/v2', kind: 'CronJob', metadata: { name: 'c' } },
    ];
    expect(without(objects, others, 'shop').map(({ kind }) => kind)).toEqual(['Database']);
  });

  test('must be Kubernetes objects', () => {
    expect(() => objectsIn('a: 1', 'the chart')).toThrow(expect.objectContaining({ code: 'MANIFEST_INVALID' }));
  });
});

describe('artifacts', () => {
  test('of charts and images are distinct, valid in a lock, and short enough for a bundle', () => {
    const long = 'x'.repeat(60);
    const all = [
      ...['1.0.0+a', '1.0.0-a'].map((version) => chartArtifact({ repository: 'https://example.com', chart: long, version })),
      chartArtifact({ repository: 'oci://example.com', chart: long, version: '1.0.0-a' }),
      ...[`${long}:_${long}1`, `${long}:_${long}2`].map((reference) => imageArtifact(parseImage(reference)!, 'amd64')),
    ];
    const artifacts = all.map(({ files, ...artifact }) => ({ ...artifact, source: 'here', files: { [files[0]!]: 'a'.repeat(64) } }));
    expect(new Set(parseLock(formatLock({ version: 1, artifacts }), 'cluster.lock').artifacts.map(({ name }) => name)).size).toBe(5);
    expect(Math.max(...all.map(({ name, version, arch }) => `${name}-${version}-${arch}.tar.zst`.length))).toBeLessThanOrEqual(100);
  });

  test('of helm and kubectl exist for macOS', () => {
    const [helm, kubectl] = (['helm', 'kubectl'] as const).map((name) =>
      operatorProgram(name, '1.2.3', { platform: 'darwin', arch: 'arm64' }),
    );
    expect(publishedAt(helm!)).toMatchObject({
      url: 'https://get.helm.sh/helm-v1.2.3-darwin-arm64.tar.gz',
      members: { helm: 'darwin-arm64/helm' },
    });
    expect(publishedAt(kubectl!)).toMatchObject({ url: 'https://dl.k8s.io/release/v1.2.3/bin/darwin/arm64/kubectl' });
    expect(recipeOf(helm!).go).toMatchObject([{ module: 'helm.sh/helm/v4', os: 'darwin' }]);
  });

  test('do not exist for Windows', () => {
    expect(() => operatorProgram('helm', '1.2.3', { platform: 'win32', arch: 'x64' })).toThrow(
      expect.objectContaining({ code: 'PLATFORM_UNSUPPORTED' }),
    );
  });
});
