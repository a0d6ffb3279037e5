import { sha256Of } from '../base/digest.ts';
import type { RemoteChart } from '../config/addon-sources.ts';
import type { ImageName } from '../config/references.ts';
import { plain } from './package-names.ts';
import type { Architecture, Artifact } from './types.ts';

// Charts and images that the cluster file names are artifacts too, so that the lock, the cache and bundles treat them like binaries.

const ADDON_IMAGE = 'image-addon-';

/** Readable, unique by `identity`, and short enough for the file names of a bundle. */
const nameOf = (readable: string, identity: string): string => `${plain(readable).slice(0, 20)}-${sha256Of(identity).slice(0, 10)}`;

export function chartArtifact({ repository, chart, version }: RemoteChart): Artifact {
  // The name keeps versions apart that `plain` or the length limit would make equal.
  const name = `chart-${nameOf(chart, `${repository}/${chart} ${version}`)}`;
  return { name, version: plain(version).slice(0, 32), arch: 'all', files: ['chart.tgz'] };
}

/** Its `source` in the lock is the image's reference. */
export function imageArtifact({ repository, version, reference }: ImageName, arch: Architecture): Artifact {
  const name = `${ADDON_IMAGE}${nameOf(repository.split('/').at(-1)!, reference)}`;
  return { name, version: plain(version).replace(/^_/, '0').slice(0, 32), arch, files: [`${name}.tar`] };
}

export const isChart = ({ name }: Pick<Artifact, 'name'>): boolean => name.startsWith('chart-');

export const isAddonImage = ({ name }: Pick<Artifact, 'name'>): boolean => name.startsWith(ADDON_IMAGE);
