import { movedDirectories, unmountedDirectories } from '../preflight/directories.ts';
import { runtimeOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { deletesEtcd, finalBackupObstacle } from '../../phases/reset/final-backup.ts';
import { ours } from '../../phases/reset/ours.ts';
import { asInstalledOn } from '../../view/installed-providers.ts';
import type { CheckTools } from '../tools.ts';

/**
 * Reports what uninstalling would remove that is not the cluster's, and what belongs to the cluster but would remain.
 *
 * @throws SlipwayError RUNTIME_SHARED (refused).
 */
export function checkBeforeUninstall(context: Context, { emit }: Pick<CheckTools, 'emit'>): void {
  for (const host of plannedHosts(context)) {
    const facts = context.facts[host.name];
    if (facts === undefined || ours(context, host, 'path').length === 0) continue;
    const warn = (message: string, hint: string): void => emit({ code: 'warning', host: host.name, message, hint });
    const installed = asInstalledOn(context, host);
    const runtime = runtimeOf(installed);
    for (const { path, to } of movedDirectories(installed, host, facts).filter((one) => one.link === one.path))
      warn(
        `${path} is a symlink to ${to}, and only the link is removed: data and keys stay there, and volumes of pods stay mounted`,
        'reboot the host before you delete anything there',
      );
    for (const path of unmountedDirectories(installed, host, facts))
      warn(`the disk for ${path} is not mounted: what is on it stays`, `if the cluster used it, mount ${path} first`);
    if (isNode(host)) for (const { message, hint } of runtime.checkReset?.(context, host) ?? []) warn(message, hint);
  }
}

/** Warns when a reset deletes the last copy of etcd's data and cannot back it up first. */
export function warnOfNoFinalBackup(context: Context, { emit }: Pick<CheckTools, 'emit'>): void {
  const obstacle = deletesEtcd(context) ? finalBackupObstacle(context) : undefined;
  if (obstacle !== undefined)
    emit({
      code: 'warning',
      message: `no final backup of etcd can be saved, because ${obstacle}`,
      hint: 'if you may need the data again, copy /var/lib/etcd and /etc/kubernetes from the hosts first',
    });
}
