import { artefactsFor, imageReference, type ComponentVersions } from '../artifacts/catalogue.ts';
import type { Architecture, Artefact } from '../artifacts/types.ts';
import { bug } from '../base/errors.ts';
import { once } from '../base/once.ts';
import { ARTEFACT_NAMES, type ArtefactName } from '../config/artefact-names.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import type { Component, Declaration, PackageUse } from './component.ts';
import { components } from './index.ts';
import { uniquePackages } from './packages.ts';

/** What declarations are made from. */
export interface Declaring {
  cluster: Cluster;
  /** By host name. */
  facts: Readonly<Record<string, Facts>>;
  versions: ComponentVersions;
  /** By host name, where a host is to have others. */
  hostVersions?: Readonly<Record<string, ComponentVersions>> | undefined;
}

/** What a host is to have. */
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

/** What the components declare for a host. Nearly every phase asks. */
export const declarations = (declaring: Declaring, host: Host): Declared[] => declaredBy(declaring)(host);

const declaredBy = once((declaring: Declaring) =>
  once((host: Host) =>
    declare(
      components.filter(({ runsOn }) => runsOn(host, declaring.cluster)),
      declaring,
      host,
    ),
  ),
);

/**
 * The same context without hosts that were not read and whose address only they could tell. Units and certificates of the others can be named from it;
 * nothing may be written from it, because files would lack those hosts.
 */
export const asFarAsKnown = <T extends Declaring>(declaring: T): T => withoutAddressless(declaring) as T;

const withoutAddressless = once((declaring: Declaring): Declaring => {
  const { cluster, facts } = declaring;
  const hosts = cluster.hosts.filter(({ name, privateAddress }) => privateAddress !== undefined || facts[name] !== undefined);
  return hosts.length === cluster.hosts.length ? declaring : { ...declaring, cluster: { ...cluster, hosts } };
});

/** Artefacts of the images that every node keeps, in the order of the catalogue. */
export const nodeImages = once((cluster: Cluster): readonly ArtefactName[] => {
  const used = components.filter(({ runsOn }) => cluster.hosts.some((host) => runsOn(host, cluster)));
  return ARTEFACT_NAMES.filter((name) => used.some(({ images = [] }) => (images as readonly ArtefactName[]).includes(name)));
});

/** Everything that a cluster is made of, for hosts of one architecture. */
export function artefactsOf(cluster: Cluster, arch: Architecture): Artefact[] {
  const images: readonly string[] = nodeImages(cluster);
  const unused = [...(cluster.backup ? [] : ['age']), ...(cluster.network.networkPolicy ? [] : ['kube-router'])];
  return artefactsFor({ kubernetesVersion: cluster.kubernetes.version, arch, overrides: cluster.artifacts.versions }).filter(({ name }) =>
    name.startsWith('image-') ? images.includes(name) : !unused.includes(name),
  );
}

/** What components that may leave the cluster would declare for a host, and which no host of the cluster has. */
export function unwanted(declaring: Declaring, host: Host): Declared[] {
  const { cluster } = declaring;
  return declare(
    components.filter(({ removable, runsOn }) => removable && !cluster.hosts.some((each) => runsOn(each, cluster))),
    declaring,
    host,
  );
}

function declare(among: readonly Component[], declaring: Declaring, host: Host): Declared[] {
  const { cluster, facts } = declaring;
  const versions = versionsOn(declaring, host);
  const own = facts[host.name];
  if (!own) throw bug(`no facts of ${host.name}`);
  const input = { cluster, host, facts: own, everyone: facts, versions, images: { pause: imageReference('image-pause', versions.pause) } };
  const declared: Declared[] = [];
  for (const component of among) {
    const ports = declared.flatMap(({ declaration }) => declaration.ports ?? []);
    declared.push({ component, declaration: component.declare({ ...input, ports }) });
  }
  return declared;
}
