import type { Facts } from '../facts.ts';
import { debian } from './debian.ts';
import type { OsFamily, OsModule } from './os.ts';
import { openEuler, rhel } from './rhel.ts';
import { suse } from './suse.ts';

export type { OsModule, Tool } from './os.ts';

/** All known distribution families. The first that recognizes a host is used. */
const families: readonly OsFamily[] = [debian, openEuler, rhel, suse];

/** The supported distributions, as one line for messages. */
export const supportedDistributions =
  'Debian 11+, Ubuntu 22.04+, RHEL and its rebuilds 9+, Fedora, openEuler 22.03+, SLES and openSUSE Leap 15.4+, Tumbleweed';

/** The module for a host's operating system; undefined when it is unsupported, in which case osRefusal gives the reason. */
export function osModule({ os }: Pick<Facts, 'os'>): OsModule | undefined {
  const found = recognise(os);
  if (found === undefined || found.refused !== undefined) return undefined;
  const { recognise: _, ...knowledge } = found.family;
  return { ...knowledge, id: os.id, proven: found.proven };
}

/** Why an operating system is unsupported, as a clause; undefined when it is supported. */
export function osRefusal({ os }: Pick<Facts, 'os'>): string | undefined {
  const found = recognise(os);
  return found === undefined ? 'nothing is known about this system' : found.refused;
}

function recognise(os: Facts['os']): { family: OsFamily; proven: boolean; refused?: string } | undefined {
  for (const family of families) {
    const answer = family.recognise(os);
    if (answer !== undefined) return { family, ...answer };
  }
  return undefined;
}
