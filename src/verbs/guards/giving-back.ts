import { SlipwayError } from '../../base/errors.ts';
import { list } from '../../base/words.ts';
import { movedDirectories, unmountedDirectories } from '../../checks/preflight/directories.ts';
import { isNode } from '../../components/topology.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { deletesEtcd, finalBackupObstacle } from '../../phases/reset/final-backup.ts';
import { ours } from '../../phases/reset/ours.ts';
import type { OpenCluster } from '../open/cluster.ts';

/**
 * Tells what would go with a host's installation and is not of the cluster, and what is of the cluster and would stay.
 *
 * @throws SlipwayError RUNTIME_SHARED (refused).
 */
export function lookBeforeGivingBack(context: Context, { emit }: Pick<OpenCluster, 'emit'>): void {
  for (const host of plannedHosts(context)) {
    const facts = context.facts[host.name];
    if (facts === undefined || ours(context, host, 'path').length === 0) continue;
    const warn = (message: string, hint: string): void => emit({ code: 'warning', host: host.name, message, hint });
    for (const { path, to } of movedDirectories(host, facts).filter((one) => one.link === one.path))
      warn(
        `${path} is a symlink to ${to}, and only the link is removed: data and keys stay there, and volumes of pods stay mounted`,
        'reboot the host before you delete anything there',
      );
    for (const path of unmountedDirectories(host, facts))
      warn(`the disk for ${path} is not mounted: what is on it stays`, `if the cluster used it, mount ${path} first`);
    // Whoever came later has found ours at the usual place.
    if (!isNode(host) || facts.containerdBeside) continue;
    const guests = ours(context, host, 'namespace').filter((name) => name !== 'k8s.io' && /^[\w.-]{1,76}$/.test(name));
    if (guests.length > 0)
      throw new SlipwayError(`containers that are not pods run in the cluster's containerd (ctr namespaces: ${list(guests.slice(0, 5))})`, {
        code: 'RUNTIME_SHARED',
        category: 'refused',
        where: { host: host.name },
        hint: 'stop them first, because this containerd is removed; their images and layers are kept. The namespace of Docker is moby',
      });
    if (facts.firewall.docker)
      warn(
        "Docker was installed after the cluster and uses its containerd, which is removed; Docker's images and containers are kept",
        'afterwards: systemctl enable --now containerd, and systemctl restart docker',
      );
  }
}

/** Warns when a reset deletes the last copy of etcd's data and cannot back it up first. */
export function warnOfNoFinalBackup(context: Context, { emit }: Pick<OpenCluster, 'emit'>): void {
  const obstacle = deletesEtcd(context) ? finalBackupObstacle(context) : undefined;
  if (obstacle !== undefined)
    emit({
      code: 'warning',
      message: `no final backup of etcd can be saved, because ${obstacle}`,
      hint: 'if you may need the data again, copy /var/lib/etcd and /etc/kubernetes from the hosts first',
    });
}
