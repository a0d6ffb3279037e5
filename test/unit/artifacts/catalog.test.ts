import { describe, expect, test } from '@jest/globals';
import semver from 'semver';
import {
  artifactsFor,
  atKubernetes,
  clusterVersions,
  componentVersions,
  filesOf,
  imageReference,
  kubernetesVersions,
  supportedRange,
  versionOf,
} from '../../../src/artifacts/catalog.ts';
import { recipeOf } from '../../../src/artifacts/go/recipes.ts';
import { artifactsOf } from '../../../src/components/declare.ts';
import { VERSIONED_ARTIFACTS } from '../../../src/config/artifact-names.ts';
import { setupOf } from '../../../src/providers/index.ts';
import { clusterOf } from '../preflight/hosts.ts';

describe('the catalog', () => {
  test.each(kubernetesVersions)('names for Kubernetes %s every binary at its own version', (kubernetesVersion) => {
    const artifacts = artifactsFor({ kubernetesVersion, arch: 'amd64' });
    expect(Object.fromEntries(artifacts.map(({ name, version }) => [name, version]))).toMatchObject({
      'kube-apiserver': kubernetesVersion,
      kubelet: kubernetesVersion,
      etcd: expect.stringMatching(/^3\.[67]\./),
      containerd: '2.4.4',
      'image-coredns': '1.15.0',
    });
    expect(artifacts.map(({ name }) => name)).toEqual(artifacts.map(({ name }) => name).sort());
  });

  test.each(kubernetesVersions)('has a Go recipe that makes exactly the files of every artifact of %s', (kubernetesVersion) => {
    for (const arch of ['amd64', 'arm64'] as const)
      for (const artifact of artifactsFor({ kubernetesVersion, arch })) {
        const recipe = recipeOf(artifact);
        const built = [...recipe.go.flatMap(({ packages }) => Object.keys(packages)), ...(recipe.c ? [recipe.c.output] : [])];
        if (recipe.image) expect(built).toEqual([recipe.image.binary]);
        else expect(built.sort()).toEqual([...artifact.files].sort());
      }
  });

  test('has of the images those that the components of a cluster keep', () => {
    const images = (spec: string): string[] =>
      artifactsOf(setupOf(clusterOf(spec)), 'amd64').flatMap(({ name }) => (name.startsWith('image-') ? [name] : []));
    expect(images('')).toEqual(['image-coredns', 'image-pause']);
    expect(images('  addons: { coredns: false, metricsServer: true }')).toEqual(['image-coredns', 'image-metrics-server', 'image-pause']);
  });

  test('refuses a version it does not know and lists those it does', () => {
    expect(() => componentVersions('1.29.0')).toThrow(
      expect.objectContaining({ code: 'ARTIFACT_VERSION_UNKNOWN', category: 'usage', hint: expect.stringContaining('1.36.8') }),
    );
  });

  test.each([
    ['1.37.4', '3.7.5'],
    ['1.36.0', '3.6.18'],
    ['1.35.99', '3.6.18'],
  ])('accepts the unlisted patch %s with the components of its minor', (version, etcd) => {
    expect(componentVersions(version)).toMatchObject({ kubernetes: version, kubelet: version, etcd });
  });

  test.each(['1.38.0', '1.37.4-rc.1', '1.37.04', '1.37'])('refuses %s', (version) => {
    expect(() => componentVersions(version)).toThrow(expect.objectContaining({ code: 'ARTIFACT_VERSION_UNKNOWN' }));
  });

  test('names images as upstream does', () => {
    expect(imageReference('image-pause', '3.10.2')).toBe('registry.k8s.io/pause:3.10.2');
    expect(imageReference('image-coredns', '1.15.0')).toBe('registry.k8s.io/coredns/coredns:v1.15.0');
  });

  test('knows the files of an artifact by its name', () => {
    expect(filesOf('etcd')).toEqual(['etcd', 'etcdctl', 'etcdutl']);
    expect(filesOf('image-pause')).toEqual(['image-pause.tar']);
    expect(() => filesOf('kubeadm')).toThrow('no artifact is called kubeadm');
  });
});

describe('spec.artifacts.versions', () => {
  const withVersions = (versions: string) => clusterOf(`  artifacts: { versions: { ${versions} } }`);

  test.each(VERSIONED_ARTIFACTS)('sets the version of %s and of nothing else', (name) => {
    const usual = artifactsFor({ kubernetesVersion: '1.37.3', arch: 'amd64' });
    const version = semver.inc(usual.find((one) => one.name === name)!.version, 'patch')!;
    expect(artifactsFor({ kubernetesVersion: '1.37.3', arch: 'amd64', overrides: { [name]: version } })).toEqual(
      usual.map((one) => (one.name === name ? { ...one, version } : one)),
    );
  });

  test.each(kubernetesVersions)('allows every default of %s', (kubernetes) => {
    const isAllowed = (name: (typeof VERSIONED_ARTIFACTS)[number]) =>
      semver.satisfies(versionOf(name, componentVersions(kubernetes)), supportedRange(name, kubernetes));
    expect(VERSIONED_ARTIFACTS.filter((name) => !isAllowed(name))).toEqual([]);
  });

  test('decides what a cluster fetches and locks', () => {
    expect(artifactsOf(setupOf(withVersions('containerd: v2.3.9')), 'amd64')).toContainEqual(
      expect.objectContaining({ name: 'containerd', version: '2.3.9' }),
    );
  });

  test('is refused outside of the supported range, which the error names', () => {
    expect(() => clusterVersions(withVersions('containerd: 1.7.28'))).toThrow(
      expect.objectContaining({
        code: 'ARTIFACT_VERSION_UNKNOWN',
        hint: 'Use 2.3.x or 2.4.x, or remove spec.artifacts.versions.containerd to get the default, 2.4.4.',
      }),
    );
  });

  test('does not give an etcd of another minor to the Kubernetes version that still runs', () => {
    const cluster = { kubernetes: { version: '1.37.3' }, artifacts: { versions: { etcd: '3.7.6', runc: '1.5.5' } } };
    expect(clusterVersions(atKubernetes(cluster, '1.36.8'))).toMatchObject({ etcd: '3.6.18', runc: '1.5.5' });
  });
});
