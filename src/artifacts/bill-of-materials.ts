import { isAddonImage, isChart } from './addon-artifacts.ts';
import { recipeOf } from './go/recipes.ts';
import { isPackages, packageFile } from './package-names.ts';
import type { Artifact } from './types.ts';

/** An artifact with its known details. `files` has the digests from cluster.lock, and is empty until the artifact is locked. */
export interface Material extends Pick<Artifact, 'name' | 'version' | 'arch'> {
  source?: string | undefined;
  files: Readonly<Record<string, string>>;
}

export interface Inventory {
  cluster: { name: string; version: string };
  /** The Slipway version. */
  version: string;
  materials: readonly Material[];
  /** Packages that hosts install from their own repositories, in whatever version those provide. */
  hostPackages: readonly string[];
}

interface Component {
  type: 'application' | 'container' | 'file';
  'bom-ref'?: string;
  name: string;
  version?: string;
  purl?: string;
  hashes?: { alg: 'SHA-256'; content: string }[];
  properties?: { name: string; value: string }[];
  components?: Component[];
}

/** What is installed, as a CycloneDX 1.6 document. It has neither a date nor a serial number: the same input gives the same bytes. */
export function billOfMaterials({ cluster, version, materials, hostPackages }: Inventory): object {
  return {
    $schema: 'http://cyclonedx.org/schema/bom-1.6.schema.json',
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: {
      tools: { components: [{ type: 'application', name: 'slipway', version }] },
      component: { type: 'platform', 'bom-ref': 'cluster', name: cluster.name, version: cluster.version },
    },
    components: [
      ...materials.flatMap((material) => (isPackages(material) ? packagesOf(material) : [artifact(material)])),
      ...hostPackages.map((name): Component => ({ type: 'application', 'bom-ref': `host-package/${name}`, name })),
    ],
  };
}

function artifact(material: Material): Component {
  const { name, version, arch, files } = material;
  const purl = golang(material);
  return {
    type: name.startsWith('image-') ? 'container' : 'application',
    'bom-ref': `${name}/${version}/${arch}`,
    name,
    version,
    ...(purl ? { purl } : {}),
    properties: propertiesOf(material),
    ...(Object.keys(files).length > 0 ? { components: Object.entries(files).map(([file, digest]) => fileOf(file, digest)) } : {}),
  };
}

/** The Go module's package URL. Upstream releases are built from the same modules, and security advisories name them. */
function golang(material: Material): string | undefined {
  const [build] = isChart(material) || isAddonImage(material) ? [] : recipeOf(material).go;
  return build && `pkg:golang/${build.module}@${encodeURIComponent(build.version)}?goarch=${material.arch}&goos=${build.os ?? 'linux'}`;
}

/** One component per package, because security advisories refer to packages. */
function packagesOf({ name: set, arch, source = '', files }: Material): Component[] {
  const system = set.replace('packages-', '');
  const [distribution = ''] = system.split('-');
  const [from, list = ''] = source.split(' (');
  const versions = new Map(
    list
      .replace(')', '')
      .split(', ')
      .map((pair) => pair.split(' '))
      .flatMap(([name, version]) => (name && version ? [[packageFile(name), { name, version }]] : [])),
  );
  return Object.entries(files).map(([file, digest]) => {
    const known = versions.get(file);
    return {
      type: 'application',
      'bom-ref': `${set}/${arch}/${file}`,
      name: known?.name ?? file.replace(/\.deb$/, ''),
      ...(known
        ? {
            version: known.version,
            purl: `pkg:deb/${distribution}/${encodeURIComponent(known.name)}@${encodeURIComponent(known.version)}?distro=${system}`,
          }
        : {}),
      properties: propertiesOf({ arch, source: from }),
      components: [fileOf(file, digest)],
    };
  });
}

function propertiesOf({ arch, source }: Pick<Material, 'arch' | 'source'>): NonNullable<Component['properties']> {
  return [{ name: 'slipway:arch', value: arch }, ...(source ? [{ name: 'slipway:source', value: source }] : [])];
}

function fileOf(name: string, content: string): Component {
  return { type: 'file', name, hashes: [{ alg: 'SHA-256', content }] };
}
