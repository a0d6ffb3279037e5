import { size } from '../../base/words.ts';
import { isControlPlane } from '../../components/topology.ts';
import { diskFor } from '../preflight/disk-space.ts';
import type { UpgradeCheck } from './rehearsal.ts';

const MiB = 2 ** 20;

/** The size of one Kubernetes version's binaries, doubled for unpacking. */
const NEEDED = { controlPlane: 1000 * MiB, worker: 400 * MiB };

export const room: UpgradeCheck = {
  id: 'room',
  title: 'Hosts have enough disk space for both versions',
  run: ({ awaiting, facts }) =>
    awaiting.flatMap((host) => {
      const disk = diskFor(facts[host.name]!, '/opt');
      const needed = isControlPlane(host) ? NEEDED.controlPlane : NEEDED.worker;
      if (disk === undefined || disk.free >= needed) return [];
      return [
        {
          severity: 'error' as const,
          hosts: [host.name],
          what: `${size(disk.free)} free in ${disk.path}, and the new version beside the old one needs ${size(needed)}`,
          hint: 'free some space, or enlarge the file system',
        },
      ];
    }),
};
