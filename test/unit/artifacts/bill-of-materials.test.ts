import { expect, test } from '@jest/globals';
import { billOfMaterials, type Material } from '../../../src/artifacts/bill-of-materials.ts';
import { artifactsFor } from '../../../src/artifacts/catalog.ts';
import { ARTIFACT_NAMES } from '../../../src/config/artifact-names.ts';

const digest = 'a'.repeat(64);
const componentsOf = (materials: readonly Material[]) =>
  (
    billOfMaterials({ cluster: { name: 'prod', version: '1.36.3' }, version: '1.0.0', materials, hostPackages: [] }) as {
      components: { 'bom-ref': string; name: string; purl?: string }[];
    }
  ).components;

test('everything of the catalog is in a bill of materials, under names that advisories know', () => {
  const components = componentsOf(
    (['amd64', 'arm64'] as const).flatMap((arch) =>
      artifactsFor({ kubernetesVersion: '1.36.3', arch }).map((one) => ({ ...one, files: {} })),
    ),
  );
  expect(new Set(components.map((component) => component['bom-ref'])).size).toBe(2 * ARTIFACT_NAMES.length);
  const purlOf = (name: string): string | undefined => components.find((component) => component.name === name)?.purl;
  expect(purlOf('kubelet')).toBe('pkg:golang/k8s.io/kubernetes@v1.36.3?goarch=amd64&goos=linux');
  expect(purlOf('containerd')).toMatch(/^pkg:golang\/github\.com\/containerd\/containerd\/v2@v2\./);
  expect(components.filter(({ purl }) => purl === undefined).map(({ name }) => name)).toEqual(['image-pause', 'image-pause']);
});

test('packages of a bundle are there one by one, in the versions that its lock names', () => {
  const files = { 'haproxy.deb': digest, 'libstdc--6.deb': digest, 'new.deb': digest };
  const source = 'apt:http://deb.debian.org/debian bookworm main (haproxy 2.6.12-1+deb12u4, libstdc++6 1:12.2.0-14)';
  expect(componentsOf([{ name: 'packages-debian-12', version: '2.6.12-0a1b2c3d', arch: 'amd64', source, files }])).toEqual([
    {
      type: 'application',
      'bom-ref': 'packages-debian-12/amd64/haproxy.deb',
      name: 'haproxy',
      version: '2.6.12-1+deb12u4',
      purl: 'pkg:deb/debian/haproxy@2.6.12-1%2Bdeb12u4?distro=debian-12',
      properties: [
        { name: 'slipway:arch', value: 'amd64' },
        { name: 'slipway:source', value: 'apt:http://deb.debian.org/debian bookworm main' },
      ],
      components: [{ type: 'file', name: 'haproxy.deb', hashes: [{ alg: 'SHA-256', content: digest }] }],
    },
    expect.objectContaining({ name: 'libstdc++6', purl: 'pkg:deb/debian/libstdc%2B%2B6@1%3A12.2.0-14?distro=debian-12' }),
    expect.not.objectContaining({ purl: expect.anything() }),
  ]);
});
