import { etcdMembers } from '../../components/topology.ts';
import type { Phase } from '../../engine/phase.ts';
import { OPERATOR, stepId } from '../../engine/step.ts';
import { hasData, knownMembers } from '../../view/members.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { isSameCluster, ownIdentity } from '../context/identity.ts';

export const FINAL_BACKUP_TASK = 'final-backup';
export const finalBackupStep = stepId(OPERATOR, 'final-backup', 'save');

/** Whether the reset deletes the last copy of etcd's data. */
export function deletesEtcd(context: Context): boolean {
  const members = etcdMembers(context.cluster).filter((host) => hasData(context, host));
  const planned = plannedHosts(context);
  return members.length > 0 && members.every((host) => planned.includes(host));
}

/** Why no backup can be made, in words that follow "because". Undefined: it can. */
export function finalBackupObstacle(context: Context): string | undefined {
  const own = { ...ownIdentity(context), name: context.cluster.name };
  const traces = etcdMembers(context.cluster).flatMap(({ name }) => context.facts[name]?.cluster ?? []);
  if (own.id === undefined || !traces.every((one) => isSameCluster(one, own)))
    return 'the state directory does not have the keys of this cluster';
  // A dead cluster can always be reset.
  return knownMembers(context) === undefined ? 'etcd does not respond' : undefined;
}

/** The backup is stored on the operator's machine, because a reset leaves nothing on the hosts. */
export const finalBackup: Phase<Context> = {
  id: 'final-backup',
  title: 'Final backup',
  summary: 'Saves a verified backup of etcd in the state directory before the last copy of its data is deleted.',
  plan: (context) =>
    deletesEtcd(context) && finalBackupObstacle(context) === undefined
      ? [
          {
            id: finalBackupStep,
            host: OPERATOR,
            summary: 'save a final backup of etcd in the state directory',
            action: { kind: 'local', task: FINAL_BACKUP_TASK, parameters: {} },
          },
        ]
      : [],
};
