import { artifactsFor, imageReference, type ComponentVersions } from '../artifacts/catalog.ts';
import type { Architecture, Artifact } from '../artifacts/types.ts';
import { bug } from '../base/errors.ts';
import { once } from '../base/once.ts';
import { ARTIFACT_NAMES, type ArtifactName } from '../config/artifact-names.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import type { Component, Declaration, PackageUse } from './component.ts';
import { componentsInUse, componentsOf, componentsWith } from './index.ts';
import { uniquePackages } from './packages.ts';
import { podNetworkOf, runtimeOf, type Setup } from './provider.ts';

/** The inputs of all declarations. */
export interface Declaring extends Setup {
  /** By host name. */
  facts: Readonly<Record<string, Facts>>;
  versions: ComponentVersions;
  /** Version overrides, by host name. */
  hostVersions?: Readonly<Record<string, ComponentVersions>> | undefined;
}

/** The desired versions of a host. */
export const versionsOn = ({ versions, hostVersions }: Pick<Declaring, 'versions' | 'hostVersions'>, { name }: Named): ComponentVersions =>
  hostVersions?.[name] ?? versions;

type Named = Pick<Host, 'name'>;

export interface Declared {
  component: Component;
  declaration: Declaration;
}

/** Names of all units that are to run: a component's own, then its companions. */
export const unitsIn = ({ declaration: { unit, companions = [] } }: Declared): string[] =>
  [...(unit === undefined ? [] : [unit]), ...companions].map(({ name }) => name);

/** The distribution packages that these declarations need. */
export const packagesIn = (declared: readonly Declared[]): PackageUse[] =>
  uniquePackages(declared.flatMap(({ declaration }) => declaration.packages ?? []));

/** What the components declare for a host. Cached, because nearly every phase needs it. */
export const declarations = (declaring: Declaring, host: Host): Declared[] => declaredBy(declaring)(host);

const declaredBy = once((declaring: Declaring) => {
  const components = componentsOf(declaring);
  return once((host: Host) =>
    declare(
      components.filter(({ runsOn }) => runsOn(host, declaring.cluster)),
      declaring,
      host,
    ),
  );
});

/**
 * The same context without unread hosts whose private address is unknown. Use it to list the units and certificates of the other hosts, but
 * never to write files, which would lack the omitted hosts.
 */
export const withKnownHosts = <T extends Declaring>(declaring: T): T => withoutAddressless(declaring) as T;

const withoutAddressless = once((declaring: Declaring): Declaring => {
  const { cluster, facts } = declaring;
  const hosts = cluster.hosts.filter(({ name, privateAddress }) => privateAddress !== undefined || facts[name] !== undefined);
  return hosts.length === cluster.hosts.length ? declaring : { ...declaring, cluster: { ...cluster, hosts } };
});

/** Artifacts of the images that every node keeps, in the order of the catalog. */
export const nodeImages = once((cluster: Cluster): readonly ArtifactName[] => {
  const used = componentsWith([]).filter(({ runsOn }) => cluster.hosts.some((host) => runsOn(host, cluster)));
  return ARTIFACT_NAMES.filter((name) => used.some(({ images = [] }) => (images as readonly ArtifactName[]).includes(name)));
});

/** All artifacts that a cluster needs for hosts of one architecture. */
export function artifactsOf(setup: Setup, arch: Architecture): Artifact[] {
  const { cluster } = setup;
  const images: readonly string[] = runtimeOf(setup).importsImages ? nodeImages(cluster) : [];
  const optional = (among: readonly Component[]): string[] => among.flatMap(({ optionalArtifacts = [] }) => optionalArtifacts);
  const needed = optional(componentsInUse(setup));
  const unused = optional(componentsWith(setup.providers)).filter((name) => !needed.includes(name));
  return artifactsFor({ kubernetesVersion: cluster.kubernetes.version, arch, overrides: cluster.artifacts.versions }).filter(({ name }) =>
    name.startsWith('image-') ? images.includes(name) : !unused.includes(name),
  );
}

function declare(among: readonly Component[], declaring: Declaring, host: Host): Declared[] {
  const { cluster, facts } = declaring;
  const versions = versionsOn(declaring, host);
  const own = facts[host.name];
  if (!own) throw bug(`no facts of ${host.name}`);
  const input = { cluster, host, facts: own, everyone: facts, versions, images: { pause: imageReference('image-pause', versions.pause) } };
  const provided = { network: podNetworkOf(declaring), runtime: runtimeOf(declaring).on(cluster, own) };
  const declared: Declared[] = [];
  for (const component of among) {
    const ports = declared.flatMap(({ declaration }) => declaration.ports ?? []);
    declared.push({ component, declaration: component.declare({ ...input, ...provided, ports }) });
  }
  return declared;
}
