import type { ComponentVersions } from '../artifacts/catalog.ts';
import type { Component } from '../components/component.ts';
import { controlPlanes, isControlPlane } from '../components/topology.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import { isEnabled, type Addon } from './addon.ts';
import { catalog } from './catalog/index.ts';

/** What an add-on has on hosts: its images on every node, and its certificates on the first control plane. */
function componentOf(addon: Addon): Component {
  const { name, summary, images = [], certificates } = addon;
  return {
    name,
    summary,
    images,
    ownedPaths: [],
    runsOn: (host, cluster) =>
      isEnabled(addon, cluster) && (certificates ? host.name === controlPlanes(cluster)[0]?.name : isControlPlane(host)),
    declare: () => ({ inCluster: true, certificates: certificates ?? [] }),
  };
}

export const addonComponents: ReadonlyMap<Addon, Component> = new Map(catalog.map((addon) => [addon, componentOf(addon)]));

/** The paths of add-on certificates that this host does not need, and may still have. */
export const unusedAddonCertificates = (host: Host, cluster: Cluster): string[] =>
  [...addonComponents].flatMap(([{ certificates = [] }, { runsOn }]) =>
    runsOn(host, cluster) ? [] : certificates.map(({ certificatePath }) => certificatePath),
  );

/** The part of these versions that belongs to add-ons. */
export const addonVersions = (versions: ComponentVersions): Partial<ComponentVersions> =>
  Object.fromEntries(catalog.flatMap((addon) => addon.versions ?? []).map((key) => [key, versions[key]]));
