import type { PackageUse } from './component.ts';
import { componentsInUse } from './index.ts';
import type { Setup } from './provider.ts';

/** The distribution packages that the hosts of a cluster need. It needs no facts. */
export const packagesFor = (setup: Setup): readonly PackageUse[] =>
  uniquePackages(componentsInUse(setup).flatMap(({ packages }) => packages?.(setup.cluster) ?? []));

/** Several components may need the same package. */
export const uniquePackages = (uses: readonly PackageUse[]): PackageUse[] => [...new Map(uses.map((use) => [use.name, use])).values()];
