import { SlipwayError } from '../base/errors.ts';
import type { Artifact } from './types.ts';

/**
 * OS packages are artifacts too: one per distribution release, with files named after the packages (`haproxy.deb`). Only bundles contain
 * them; otherwise the host's package manager chooses the right versions.
 */
export function packagesName(system: string): string {
  return `packages-${system}`;
}

/** The distribution and version from os-release(5) as one word: `debian-12`. */
export function systemOf({ id, versionId }: { id: string; versionId: string }): string {
  return `${id}-${versionId}`;
}

export function isPackages({ name }: Pick<Artifact, 'name'>): boolean {
  return name.startsWith('packages-');
}

/** The file name for a package. Package names may contain characters that artifact file names cannot. */
export function packageFile(name: string): string {
  return `${plain(name)}.deb`;
}

/** Debian codenames, by os-release ID and version. */
const codenames: Readonly<Record<string, string>> = { 'debian-11': 'bullseye', 'debian-12': 'bookworm', 'debian-13': 'trixie' };

/** The distribution releases whose packages can be bundled. */
export const bundledSystems: readonly string[] = Object.keys(codenames);

/** Throws BUNDLE_SYSTEM_UNKNOWN (usage). */
export function codenameOf(system: string): string {
  const name = codenames[system];
  if (name !== undefined) return name;
  throw new SlipwayError(`Packages of ${system} cannot go into a bundle`, {
    code: 'BUNDLE_SYSTEM_UNKNOWN',
    category: 'usage',
    hint: `Bundles have packages of ${bundledSystems.join(', ')}. On other systems install haproxy and ipset beforehand, or from a mirror that the hosts reach.`,
  });
}

/** Replaces the characters that are not allowed in artifact file names. */
export function plain(text: string): string {
  return text.replaceAll(/[^A-Za-z0-9._-]/g, '-');
}
