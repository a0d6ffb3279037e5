import type { Cluster, Host } from '../../config/cluster.ts';
import { resolveTarget, type SharedSettings } from '../../remote/ssh-config.ts';
import type { Target } from '../../remote/target.ts';

/** The SSH targets of the hosts. Settings in the cluster file override the user's ssh_config. */
export function targetsOf(cluster: Cluster): Promise<Target[]> {
  const shared: SharedSettings = new Map();
  return Promise.all(cluster.hosts.map(({ name, address, ssh }: Host) => resolveTarget({ name, address, ...ssh }, { shared })));
}
