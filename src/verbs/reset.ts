import { reset as playbook } from '../../playbooks/reset.ts';
import { runPipeline, type Finish } from '../engine/pipeline.ts';
import { FINAL_BACKUP_TASK, finalBackup } from '../phases/reset/final-backup.ts';
import { saveFinalBackup, type FinalBackup } from './final-backup.ts';
import type { OpenCluster, Whom } from './open/cluster.ts';
import { working, type Confirm } from './run.ts';

export interface ResetOptions {
  confirm: Confirm;
  /** The id of the cluster on the hosts, for when its state directory is lost. */
  accepted?: string | undefined;
  skipBackup?: boolean;
}

export type ResetFinish = Finish & { backup: FinalBackup | undefined };

/** Uninstalls the cluster, and restores the hosts to their original state. */
export async function reset(open: OpenCluster, { confirm, accepted, skipBackup }: ResetOptions): Promise<ResetFinish> {
  // Hosts of another cluster are reset only if its id is given, which allows for a lost state directory.
  const whom: Whom = { reach: { beside: 'servers' }, strangers: { undoing: true, accepted } };
  const shared = working(open);
  let backup: FinalBackup | undefined;
  const finish = await runPipeline({
    ...shared,
    playbook: { ...playbook, skip: skipBackup ? [finalBackup.id] : [] },
    operator: (gathered) => {
      const { materials, local } = shared.operator(gathered);
      const save = async (): Promise<void> => void (backup = await saveFinalBackup(open, gathered));
      return { materials, local: { ...local, [FINAL_BACKUP_TASK]: save } };
    },
    gather: () => open.gather(whom),
    confirm: (plan, { context }) => confirm({ plan, context, diffs: {} }),
  });
  return { ...finish, backup };
}
